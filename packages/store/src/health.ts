import { formatRoundedDuration, type StoreId } from '@flotilla/base';
import type { Host, Replica, ReplicaWatch } from '@flotilla/host';
import { PeriodicTask } from './node/periodic-task.ts';

const PERIOD_MS = 500;
/** A replica with pending work and no progress for this long is stuck. */
const STUCK_MS = 5_000;
/** A replica whose state may be older than this has lost contact with its group. */
const STALE_MS = 5_000;
/** Maximum number of unapplied entries for a replica to count as caught up. */
const BEHIND_MAX = 1_000;
/** A log commit pending for this long fails the liveness check; twice as long ends the process. */
const DISK_MS = 10_000;

interface Sample {
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly sinceMs: number;
}

/**
 * Tracks whether this store's replicas make progress. A healthy replica commits and applies its pending work,
 * or is idle and has had recent contact with its leader or a quorum. A group that commits nothing is
 * unhealthy even if all its members are up.
 */
export class Health {
  readonly #host: Host;
  readonly #watch: ReplicaWatch;
  readonly #now: () => number;
  /** Replicas that had pending work at the last sample. */
  #samples = new Map<Replica, Sample>();
  /** When a replica was found awake after it had quiesced; infinite until then. */
  readonly #wokeAtMs = new WeakMap<Replica, number>();
  readonly #task: PeriodicTask;

  constructor(host: Host, now: () => number) {
    this.#host = host;
    this.#watch = host.watch();
    this.#now = now;
    this.#task = new PeriodicTask(now, PERIOD_MS, PERIOD_MS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    const now = this.#now();
    const seen = new Map<Replica, Sample>();
    for (const replica of this.#watch()) {
      if (replica.quiet.isQuiesced) this.#wokeAtMs.set(replica, Number.POSITIVE_INFINITY);
      else if ((this.#wokeAtMs.get(replica) ?? now) > now) this.#wokeAtMs.set(replica, now);
      if (!hasWork(replica)) continue;
      const commitIndex = replica.raft.commitIndex;
      const appliedIndex = replica.applied.index;
      const former = this.#samples.get(replica);
      const isUnchanged = former?.commitIndex === commitIndex && former.appliedIndex === appliedIndex;
      seen.set(replica, { commitIndex, appliedIndex, sinceMs: isUnchanged ? former.sinceMs : now });
    }
    this.#samples = seen;
  }

  /** Returns how long the replica has had pending work without progress, or 0 if it is not stuck. */
  stuckMs(replica: Replica): number {
    const seen = this.#samples.get(replica);
    if (seen === undefined || !hasWork(replica)) return 0;
    if (seen.commitIndex !== replica.raft.commitIndex || seen.appliedIndex !== replica.applied.index)
      return 0;
    const stalledMs = this.#now() - seen.sinceMs;
    return stalledMs < STUCK_MS ? 0 : stalledMs;
  }

  /** Returns text such as `stuck for 7 s: entry 12 is not confirmed by s2`; empty if it is not stuck. */
  describeStall(replica: Replica): string {
    if (replica.membership.isReadReplica(replica.raftId))
      return describeAge(replica.stalenessMs(this.#now()));
    const stuckMs = this.stuckMs(replica);
    return stuckMs === 0 ? '' : `stuck for ${formatRoundedDuration(stuckMs)}: ${stallCause(replica)}`;
  }

  /** Returns why the replica is unhealthy, or undefined. */
  problemOf(replica: Replica): string | undefined {
    const { raft, applied, name } = replica;
    if (replica.broken !== undefined) return stoppedText(name, replica.broken, replica.awaitsUpgrade);
    if (raft.leaderId === 0) return `group ${name} has no leader`;
    const stuck = this.describeStall(replica);
    if (stuck !== '') return `group ${name} has been ${stuck}`;
    if (replica.isLeader && !replica.isServing)
      return `group ${name} has a new leader that is not serving yet`;
    const behind = raft.commitIndex - applied.index;
    if (behind > BEHIND_MAX) return `group ${name} is ${behind} entries behind`;
    // The leader declared the group idle, and new work or a failed link would have woken this replica.
    if (replica.quiet.isQuiesced) return undefined;
    // A replica that has just woken needs a few heartbeats to prove that it is current.
    if (this.#now() - (this.#wokeAtMs.get(replica) ?? Number.NEGATIVE_INFINITY) <= STALE_MS) return undefined;
    const staleMs = replica.stalenessMs(this.#now());
    if (staleMs <= STALE_MS) return undefined;
    if (staleMs === Number.POSITIVE_INFINITY) return `group ${name} has not caught up since the start`;
    return `group ${name} was last known to be up to date ${formatRoundedDuration(staleMs)} ago`;
  }

  /**
   * Returns the reasons to restart this process. Loss of quorum is never one, because a restart makes it
   * worse.
   */
  livenessFailures(): readonly string[] {
    const { logPendingMs } = this.#host.stats();
    const reasons: string[] = [];
    const stalledMs = this.#task.elapsedMs;
    if (stalledMs > DISK_MS)
      reasons.push(`the event loop of this store has been stalled for ${formatRoundedDuration(stalledMs)}`);
    // Ignore state commits: a large checkpoint can take longer on a healthy disk, and would recur after a
    // restart. A restart does not help a commit that waits for space either.
    if (logPendingMs > DISK_MS && !this.#host.isDiskExhausted)
      reasons.push(`a log commit has been waiting for the disk for ${formatRoundedDuration(logPendingMs)}`);
    return reasons;
  }
}

/** Describes a replica that has stopped for this reason. */
export function stoppedText(group: string, reason: string, awaitsUpgrade: boolean): string {
  return awaitsUpgrade ? `group ${group} is ${reason}` : `group ${group} is quarantined: ${reason}`;
}

function describeAge(staleMs: number): string {
  if (staleMs <= STALE_MS) return '';
  return Number.isFinite(staleMs)
    ? `behind for ${formatRoundedDuration(staleMs)}`
    : 'catching up since it started';
}

function hasWork(replica: Replica): boolean {
  const { raft, applied } = replica;
  if (replica.broken !== undefined) return false;
  // A follower's uncommitted entries are its leader's responsibility.
  return raft.commitIndex > applied.index || (replica.isLeader && raft.lastIndex > raft.commitIndex);
}

function stallCause(replica: Replica): string {
  const { raft, applied, raftId } = replica;
  if (raft.commitIndex > applied.index) return `entry ${applied.index + 1} is committed and not applied`;
  const next = raft.commitIndex + 1;
  const missing = new Set<StoreId>();
  for (const place of replica.members) {
    if (raft.matchOf(place.raftId) < next && !replica.confState.learners.includes(place.raftId))
      missing.add(place.raftId === raftId ? 'this store' : place.storeId);
  }
  return `entry ${next} is not confirmed by ${[...missing].join(', ')}`;
}
