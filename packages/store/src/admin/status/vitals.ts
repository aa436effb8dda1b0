import type { DiskSpace, PeerStatus } from '@flotilla/ports';
import { limits, type SlowCopy, type StatusProblem } from '@flotilla/wire';
import {
  bool,
  enumeration,
  f64,
  list,
  struct,
  text16,
  text32,
  u53,
  type ValueOf,
} from '@flotilla/wire/layout';

const LAST_ERROR_MAX = 200;

/** Free space levels: unrestricted; no new replicas; no writes that consume space. */
const diskSpaceLevels = ['enough', 'low', 'none'] as const;

/** The connection to another store, as one end sees it. Times in ms. */
const linkReport = struct({
  storeId: text16(64),
  isUp: bool,
  rttMs: f64,
  /** Time since the last message from the peer. */
  silentMs: f64,
  /** Time since the peer last acknowledged this store; 0 while the link is down. */
  unansweredMs: f64,
  /** Why the link is down. */
  lastError: text32(4 * LAST_ERROR_MAX),
});
export type LinkReport = ValueOf<typeof linkReport>;

/** The vitals in the binary part of a report. */
export const baseVitals = struct({
  version: text32(64),
  /** How far its clock is ahead of the median of all stores. */
  aheadMs: f64,
  diskFreeBytes: u53,
  diskTotalBytes: u53,
  diskRoom: enumeration(diskSpaceLevels, 'enough'),
  /** The state or the log cannot keep up with writes. */
  isStateSlow: bool,
  /** Recent mean latency of a log commit; 0 without samples. */
  syncMs: f64,
  /** Recent p99 latency from a local leader's append to the quorum commit; 0 without samples. */
  writeMs: f64,
  /** Recent p99 latency from a read's arrival to its response; 0 without samples. */
  readMs: f64,
  links: list(linkReport, limits.storesMax),
});

/** The health of the store itself, independent of its groups. */
export interface Vitals extends ValueOf<typeof baseVitals> {
  /** Problems that the store has detected by itself. Encoded separately: see `reportReply`. */
  readonly conditions: readonly StatusProblem[];
  /** Identifies the data directory. Also encoded separately. */
  readonly incarnation?: string;
  /** The machine that the store runs on, if known. Also encoded separately. */
  readonly node?: string | undefined;
  /** The copies that are slow; absent if there are none. They are encoded separately. */
  readonly slowCopies?: readonly SlowCopy[];
}

export interface VitalsParts {
  readonly incarnation: string;
  readonly node?: string | undefined;
  readonly version: string;
  readonly aheadMs: number;
  readonly isStateSlow: boolean;
  readonly syncMs: number;
  readonly writeMs: number;
  readonly readMs: number;
  readonly disk: DiskSpace;
  readonly tuning: { readonly diskLowBytes: number; readonly diskFullBytes: number };
  readonly peers: readonly PeerStatus[];
  readonly conditions: readonly StatusProblem[];
  readonly slowCopies?: readonly SlowCopy[];
}

export function makeVitals({ disk, tuning, peers, ...measured }: VitalsParts): Vitals {
  const free = disk.freeBytes();
  return {
    ...measured,
    diskFreeBytes: free,
    diskTotalBytes: disk.totalBytes(),
    diskRoom: free < tuning.diskFullBytes ? 'none' : free <= tuning.diskLowBytes ? 'low' : 'enough',
    links: peers
      .filter(({ wanted }) => wanted)
      .slice(0, limits.storesMax)
      .map(({ storeId, consensusUp, rttMs = 0, silentMs, unansweredMs = 0, trouble }) => ({
        storeId,
        isUp: consensusUp,
        rttMs,
        silentMs,
        unansweredMs,
        lastError: trouble.slice(0, LAST_ERROR_MAX),
      })),
  };
}
