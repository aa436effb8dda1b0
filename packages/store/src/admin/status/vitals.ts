import { type Reader, type StoreId, utf8Decode, utf8Encode, type Writer } from '@flotilla/base';
import type { DiskSpace, PeerStatus } from '@flotilla/ports';
import { limits, type SlowCopy, type StatusProblem } from '@flotilla/wire';

/** Free space levels: unrestricted; no new replicas; no writes that consume space. */
const diskSpaceLevels = ['enough', 'low', 'none'] as const;
type DiskSpaceLevel = (typeof diskSpaceLevels)[number];

/** The connection to another store, as one end sees it. Times in ms. */
export interface LinkReport {
  readonly storeId: StoreId;
  readonly isUp: boolean;
  readonly rttMs: number;
  /** Time since the last message from the peer. */
  readonly silentMs: number;
  /** Time since the peer last acknowledged this store; 0 while the link is down. */
  readonly unansweredMs: number;
  /** Why the link is down. */
  readonly trouble: string;
}

/** The health of the store itself, independent of its groups. */
export interface Vitals {
  readonly version: string;
  /** How far its clock is ahead of the median of all stores. */
  readonly aheadMs: number;
  readonly diskFreeBytes: number;
  readonly diskTotalBytes: number;
  readonly diskRoom: DiskSpaceLevel;
  /** Checkpoints cannot keep up with writes. */
  readonly isStateSlow: boolean;
  /** Recent mean latency of a log commit; 0 without samples. */
  readonly syncMs: number;
  /** Recent p99 latency from a local leader's append to the quorum commit; 0 without samples. */
  readonly writeMs: number;
  /** Recent p99 latency from a read's arrival to its response; 0 without samples. */
  readonly readMs: number;
  readonly links: readonly LinkReport[];
  /** Problems that the store has detected by itself. Encoded separately: see `reportReply`. */
  readonly conditions: readonly StatusProblem[];
  /** Identifies the data directory. Also encoded separately; absent in protocol format 1. */
  readonly incarnation?: string;
  /** The machine that the store runs on, if known. Also encoded separately. */
  readonly node?: string | undefined;
  /** Also encoded separately; absent if there are none. */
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

const TROUBLE_MAX = 200;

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
        trouble: trouble.slice(0, TROUBLE_MAX),
      })),
  };
}

export function writeVitals(out: Writer, vitals: Vitals): void {
  out.text(vitals.version);
  out.f64(vitals.aheadMs);
  out.u53(vitals.diskFreeBytes);
  out.u53(vitals.diskTotalBytes);
  out.u8(diskSpaceLevels.indexOf(vitals.diskRoom));
  out.bool(vitals.isStateSlow);
  out.f64(vitals.syncMs);
  out.f64(vitals.writeMs);
  out.f64(vitals.readMs);
  out.u32(vitals.links.length);
  for (const link of vitals.links) {
    out.bytes16(utf8Encode(link.storeId));
    out.bool(link.isUp);
    out.f64(link.rttMs);
    out.f64(link.silentMs);
    out.f64(link.unansweredMs);
    out.text(link.trouble);
  }
}

export function readVitals(from: Reader, conditions: readonly StatusProblem[]): Vitals {
  const version = from.text(64);
  const aheadMs = from.f64();
  const disk = { diskFreeBytes: from.u53(), diskTotalBytes: from.u53() };
  const diskRoom = diskSpaceLevels[from.u8()] ?? 'enough';
  const isStateSlow = from.bool();
  const latencies = { syncMs: from.f64(), writeMs: from.f64(), readMs: from.f64() };
  const links: LinkReport[] = [];
  for (let left = from.count(limits.storesMax, 31); left > 0; left--) {
    links.push({
      storeId: utf8Decode(from.bytes16(64)),
      isUp: from.bool(),
      rttMs: from.f64(),
      silentMs: from.f64(),
      unansweredMs: from.f64(),
      trouble: from.text(4 * TROUBLE_MAX),
    });
  }
  return { version, aheadMs, ...disk, diskRoom, isStateSlow, ...latencies, links, conditions };
}
