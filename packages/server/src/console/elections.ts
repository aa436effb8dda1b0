import type { Replica } from '@flotilla/host';
import type { ClusterEvent } from '@flotilla/wire';

export function electionText(leader: string, gid: number, term: number): string {
  return `${leader} leads ${gid === 0 ? 'the controller group' : `group ${gid}`} in term ${term}`;
}

/**
 * Returns the leader changes that local replicas saw after `sinceMs`, oldest first, to backfill the timeline.
 */
export function electionsSince(
  replicas: Iterable<Pick<Replica, 'group' | 'seen' | 'storeOf'>>,
  sinceMs: number,
): readonly ClusterEvent[] {
  const events: ClusterEvent[] = [];
  for (const replica of replicas) {
    let known = '';
    for (const { atMs, term, leaderId } of replica.seen.transitions) {
      const leader = leaderId === 0 ? undefined : replica.storeOf(leaderId);
      if (leader === undefined) continue;
      const what = electionText(leader, replica.group.gid, term);
      if (what !== known && atMs > sinceMs) events.push({ atMs, kind: 'election', what });
      known = what;
    }
  }
  return events.sort((one, other) => one.atMs - other.atMs);
}
