import type { ProgressView } from '@flotilla/raft';
import type { Replica } from './replica.ts';

/**
 * Up to where a leader may drop its log for the sake of members that were sent a snapshot. What came after a snapshot must
 * still be there when that is installed. Else a member of a large group, in which much is written, would need one snapshot
 * after the other for ever. `usualTo`: what would be dropped if there were none.
 */
export function droppableTo(replica: Replica, usualTo: number): number {
  const { catchingUp } = replica;
  if (catchingUp.size === 0) return usualTo;
  const { progress, firstIndex } = replica.raft.status();
  let to = usualTo;
  for (const id of catchingUp.keys()) {
    const member = progress.get(id);
    const reached = member === undefined ? 0 : reachedBy(member);
    // A moment behind may be more than the log keeps, if much is written.
    const isThere = member?.state === 'replicate' && replica.trail.keepsUp(reached) && reached >= usualTo;
    // Without the entry that comes next it needs another snapshot in any case.
    if (isThere || reached + 1 < firstIndex) catchingUp.delete(id);
    else to = Math.min(to, reached);
  }
  return to;
}

/** The entry behind which the log goes on for this member. */
function reachedBy({ state, match, next, pendingSnapshot }: ProgressView): number {
  if (state === 'snapshot') return pendingSnapshot;
  return state === 'probe' ? next - 1 : match;
}
