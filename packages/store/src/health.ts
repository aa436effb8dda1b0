import { type StoreId, timeWords } from '@flotilla/base';
import type { Host, Replica, ReplicaWatch } from '@flotilla/host';
import { isWaitingForUpgrade } from '@flotilla/host';

const PERIOD_MS = 500;
/** Work that waits for so long without any of it getting done is stuck. */
const STUCK_MS = 5_000;
/** A state that may be older than this has lost touch with the group. */
const STALE_MS = 5_000;
/** Committed entries that a replica may have left to apply and still pass for caught up. */
const BEHIND_MAX = 1_000;
/** A log commit that the disk has not answered for so long; twice that ends the process. */
const DISK_MS = 10_000;

interface Seen {
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly sinceMs: number;
}

/**
 * Whether the replicas of this store get on. To be healthy is to make progress: to commit and apply what there is,
 * or to have nothing to do and to know that from a leader, or a quorum, that was heard a moment ago. A group whose
 * members are all there and which commits nothing is not healthy.
 */
export class Health {
  readonly #host: Host;
  readonly #watch: ReplicaWatch;
  readonly #now: () => number;
  /** Of those that had work at the last look. */
  #seen = new Map<Replica, Seen>();
  #lastAt: number;

  constructor(host: Host, now: () => number) {
    this.#host = host;
    this.#watch = host.watch();
    this.#now = now;
    this.#lastAt = now();
  }

  tick(): void {
    const now = this.#now();
    if (now - this.#lastAt < PERIOD_MS) return;
    this.#lastAt = now;
    const seen = new Map<Replica, Seen>();
    for (const replica of this.#watch()) {
      if (!hasWork(replica)) continue;
      const commitIndex = replica.raft.commitIndex;
      const appliedIndex = replica.applied.index;
      const former = this.#seen.get(replica);
      const isStill = former?.commitIndex === commitIndex && former.appliedIndex === appliedIndex;
      seen.set(replica, { commitIndex, appliedIndex, sinceMs: isStill ? former.sinceMs : now });
    }
    this.#seen = seen;
  }

  /** How long work has been waiting in the group without any of it getting done, ms; 0 if it is not stuck. */
  stuckMs(replica: Replica): number {
    const seen = this.#seen.get(replica);
    if (seen === undefined || !hasWork(replica)) return 0;
    if (seen.commitIndex !== replica.raft.commitIndex || seen.appliedIndex !== replica.applied.index)
      return 0;
    const stillMs = this.#now() - seen.sinceMs;
    return stillMs < STUCK_MS ? 0 : stillMs;
  }

  /** `stuck for 7 s: entry 12 is not confirmed by s2`; empty while it gets on. */
  stuckWords(replica: Replica): string {
    const stuckMs = this.stuckMs(replica);
    return stuckMs === 0 ? '' : `stuck for ${timeWords(stuckMs)}: ${obstacleOf(replica)}`;
  }

  /** Why this replica is not in order; undefined if it is. */
  problemOf(replica: Replica): string | undefined {
    const { raft, applied, name } = replica;
    if (replica.broken !== undefined) return stoppedText(name, replica.broken);
    if (raft.leaderId === 0) return `group ${name} has no leader`;
    const stuck = this.stuckWords(replica);
    if (stuck !== '') return `group ${name} has been ${stuck}`;
    if (replica.isLeader && !replica.isServing) return `group ${name} begins its term`;
    const behind = raft.commitIndex - applied.index;
    if (behind > BEHIND_MAX) return `group ${name} is ${behind} entries behind`;
    // Its leader said that all is done, and the link to its store would have told of more.
    if (replica.quiet.isQuiesced) return undefined;
    const staleMs = replica.stalenessMs(this.#now());
    if (staleMs <= STALE_MS) return undefined;
    if (staleMs === Number.POSITIVE_INFINITY) return `group ${name} has not caught up since the start`;
    return `group ${name} was last known to be up to date ${timeWords(staleMs)} ago`;
  }

  /** Why this process should be started anew. Never for lack of a quorum: a restart would make that worse. */
  fatigue(): readonly string[] {
    const { logPendingMs } = this.#host.figures();
    const reasons: string[] = [];
    const stillMs = this.#now() - this.#lastAt;
    if (stillMs > DISK_MS) reasons.push(`the loop of this store has not turned for ${timeWords(stillMs)}`);
    // Not the state: a large checkpoint may take longer on a sound disk, and would come again after the restart.
    if (logPendingMs > DISK_MS)
      reasons.push(`the disk has not answered a commit of the log for ${timeWords(logPendingMs)}`);
    return reasons;
  }
}

/** Describes a replica that has stopped for this reason. */
export function stoppedText(group: string, reason: string): string {
  return isWaitingForUpgrade(reason)
    ? `group ${group} is ${reason}`
    : `group ${group} is quarantined: ${reason}`;
}

function hasWork(replica: Replica): boolean {
  const { raft, applied } = replica;
  if (replica.broken !== undefined) return false;
  // What a follower holds beyond the commit index is a matter of its leader.
  return raft.commitIndex > applied.index || (replica.isLeader && raft.lastIndex > raft.commitIndex);
}

function obstacleOf(replica: Replica): string {
  const { raft, applied, raftId } = replica;
  if (raft.commitIndex > applied.index) return `entry ${applied.index + 1} is committed and not applied`;
  const next = raft.commitIndex + 1;
  const missing = new Set<StoreId>();
  for (const place of replica.members) {
    if (raft.matchOf(place.raftId) < next)
      missing.add(place.raftId === raftId ? 'this store' : place.storeId);
  }
  return `entry ${next} is not confirmed by ${[...missing].join(', ')}`;
}
