import type { ProgressView } from '@flotilla/raft';
import type { Replica } from './replica.ts';

const LAG_ENTRIES_MAX = 64;

/**
 * Who has the log up to `match` lacks little of what is committed: it may get a vote and take a leadership over.
 * What is not committed does not count: under load nobody has all of it, ever.
 */
export function keepsUp(match: number, commitIndex: number): boolean {
  return commitIndex - match <= LAG_ENTRIES_MAX;
}

/**
 * Up to where a leader may drop its log for the sake of members that were sent a snapshot. What came after a snapshot must
 * still be there when that is installed. Else a member of a large group, in which much is written, would need one snapshot
 * after the other for ever. `usualTo`: what would be dropped if there were none.
 */
export function droppableTo(replica: Replica, usualTo: number): number {
  const { catchingUp } = replica;
  if (catchingUp.size === 0) return usualTo;
  const { progress, firstIndex, commitIndex } = replica.raft.status();
  let to = usualTo;
  for (const id of catchingUp.keys()) {
    const member = progress.get(id);
    const reached = member === undefined ? 0 : reachedBy(member);
    // A few entries behind may be more than the log keeps, if they are large.
    const isThere = member?.state === 'replicate' && keepsUp(reached, commitIndex) && reached >= usualTo;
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
