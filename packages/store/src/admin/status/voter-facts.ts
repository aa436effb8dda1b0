import type { RaftId, StoreId } from '@flotilla/base';
import type { FreeBytesOf } from '@flotilla/wire/internal/voters';
import { SILENT_MS } from '../findings/silence.ts';
import type { ReplicaReport, StoreReport } from './report.ts';
import type { LinkReport } from './vitals.ts';

type Reports = ReadonlyMap<StoreId, StoreReport>;

export function freeBytesIn(reports: Reports): FreeBytesOf {
  return (storeId) => reports.get(storeId)?.vitals.diskFreeBytes;
}

/** Whether a follower receives entries but does not apply them in time. The controller writes too little for a backlog. */
export function appliesTooSlowly(
  store: StoreReport | undefined,
  replica: ReplicaReport | undefined,
): boolean {
  if (replica === undefined) return false;
  return replica.stuck !== '' || (store?.hasBacklog === true && replica.gid !== 0);
}

/** Whether the leader has measured that a member lacks too much of its log. */
export function lacksEntries(
  raftId: RaftId,
  leader: ReplicaReport,
  lagging: StoreReport['lagging'],
): boolean {
  return lagging?.some(({ gid, behind }) => gid === leader.gid && behind.includes(raftId)) === true;
}

/**
 * Whether nothing in the reports shows how far a running member lags. A new leader has no history of it yet.
 */
export function hasUnknownLag(
  { raftId, role, commitIndex }: ReplicaReport,
  leader: ReplicaReport,
  lagging: StoreReport['lagging'],
): boolean {
  if (role === 'unknown' || lacksEntries(raftId, leader, lagging)) return false;
  if (Math.max(commitIndex, leader.matches.get(raftId) ?? 0) >= leader.commitIndex) return false;
  return lagging?.some(({ gid, unmeasured }) => gid === leader.gid && unmeasured.includes(raftId)) === true;
}

/** The pairs of running stores between which messages do not pass in both directions. */
export class CutLinks {
  readonly #peers = new Map<StoreId, Set<StoreId>>();

  constructor(reports: Reports) {
    for (const [storeId, { vitals }] of reports) {
      for (const link of vitals.links) {
        if (!hasFailed(link) || !reports.has(link.storeId)) continue;
        this.#add(storeId, link.storeId);
        this.#add(link.storeId, storeId);
      }
    }
  }

  /** Returns those of `others` that the store is cut from. */
  among(storeId: StoreId, others: readonly { readonly storeId: StoreId }[]): StoreId[] {
    const peers = this.#peers.get(storeId);
    return peers === undefined ? [] : others.map((other) => other.storeId).filter((id) => peers.has(id));
  }

  #add(from: StoreId, to: StoreId): void {
    this.#peers.set(from, (this.#peers.get(from) ?? new Set<StoreId>()).add(to));
  }
}

/** A ping needs both directions. A link that has only just closed may be reconnecting. */
function hasFailed({ isUp, silentMs, unansweredMs }: LinkReport): boolean {
  return (isUp ? unansweredMs : silentMs) >= SILENT_MS;
}
