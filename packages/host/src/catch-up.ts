import type { RaftId } from '@flotilla/base';
import type { ProgressView } from '@flotilla/raft';
import type { Replica } from './replica.ts';

/**
 * Up to where a leader may drop its log for the sake of members that were sent a snapshot. What came after a snapshot must
 * still be there when that is installed. Else a member of a large group, in which much is written, would need one snapshot
 * after the other for ever. `usualTo`: what would be dropped if there were none.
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

  clear(): void {
    this.followers.clear();
  }

  get largestSnapshotBytes(): number {
    return Math.max(0, ...this.followers.values());
  }

  /** Returns the index up to which the log may be compacted. `usualTo` is that index without retention. */
  droppableTo(replica: Replica, usualTo: number): number {
    if (this.followers.size === 0) return usualTo;
    const { progress, firstIndex } = replica.raft.status();
    let to = usualTo;
    for (const id of this.followers.keys()) {
      const member = progress.get(id);
      const reached = member === undefined ? 0 : reachedBy(member);
      // A moment behind may be more than the log keeps, if much is written.
      const isThere = member?.state === 'replicate' && replica.trail.keepsUp(reached) && reached >= usualTo;
      // Without the entry that comes next it needs another snapshot in any case.
      if (isThere || reached + 1 < firstIndex) this.followers.delete(id);
      else to = Math.min(to, reached);
    }
    return to;
  }
}

/** The entry behind which the log goes on for this member. */
function reachedBy({ state, match, next, pendingSnapshot }: ProgressView): number {
  if (state === 'snapshot') return pendingSnapshot;
  return state === 'probe' ? next - 1 : match;
}
