import type { RaftId } from '@flotilla/base';
import type { ProgressView, RaftNode } from '@flotilla/raft';
import type { Membership } from '../replica/membership.ts';
import type { CommitHistory } from '../replication/commit-history.ts';

/** What retention needs to know about the leader's followers. */
interface Leader {
  readonly raft: RaftNode;
  readonly membership: Membership;
  readonly trail: CommitHistory;
}

/**
 * Retains a leader's log for followers that were sent a snapshot. The entries after the snapshot must still
 * exist when it is installed. Otherwise a follower of a large, busy group would need one snapshot after
 * another.
 */
export class LogRetention {
  /** The snapshot bytes sent to each follower that has not caught up yet. */
  readonly followers: Map<RaftId, number> = new Map();

  retain(follower: RaftId, snapshotBytes: number): void {
    this.followers.set(follower, snapshotBytes);
  }

  release(follower: RaftId): void {
    this.followers.delete(follower);
  }

  /** Called at each leader tick. A read replica that has caught up once must not hold the log if it falls behind later. */
  releaseReadReplicas({ raft, membership }: Leader): void {
    for (const id of this.followers.keys()) {
      if (membership.isReadReplica(id) && raft.matchOf(id) >= raft.commitIndex) this.release(id);
    }
  }

  clear(): void {
    this.followers.clear();
  }

  get largestSnapshotBytes(): number {
    return Math.max(0, ...this.followers.values());
  }

  /** Returns the index up to which the log may be compacted. `usualTo` is that index without retention. */
  droppableTo(replica: Leader, usualTo: number): number {
    if (this.followers.size === 0) return usualTo;
    const { progress, firstIndex } = replica.raft.status();
    let to = usualTo;
    for (const id of this.followers.keys()) {
      const member = progress.get(id);
      const reached = member === undefined ? 0 : reachedBy(member);
      // At a high write rate, even a short lag may exceed what the log normally keeps.
      const isCaughtUp =
        member?.state === 'replicate' && replica.trail.keepsUp(reached) && reached >= usualTo;
      // A follower whose next entry is already compacted needs another snapshot anyway.
      if (isCaughtUp || reached + 1 < firstIndex) this.followers.delete(id);
      else to = Math.min(to, reached);
    }
    return to;
  }
}

/** The index after which this follower needs the log. */
function reachedBy({ state, match, next, pendingSnapshot }: ProgressView): number {
  if (state === 'snapshot') return pendingSnapshot;
  return state === 'probe' ? next - 1 : match;
}
