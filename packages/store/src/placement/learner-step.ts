import { EMPTY_BYTES } from '@flotilla/base';
import { encodeChangeNote, type MembershipState } from '@flotilla/host';
import type { ConfChange } from '@flotilla/raft';
import { type GroupRecord, namedReplicas } from '@flotilla/wire';

/**
 * Returns the next change that brings a group's learners in line with its read replicas in the config.
 *
 * The config may be old. A removal is still right, because a config that has allocated a Raft ID and does not name
 * it proves that the replica was removed. An addition may bring back a removed learner, which counts towards no
 * quorum and is removed again under a newer config.
 */
export function nextLearnerChange(
  record: GroupRecord,
  configNumber: number,
  { confState, members, settledChange }: MembershipState,
): ConfChange | undefined {
  const isOutdated =
    settledChange > configNumber || members.some(({ raftId }) => raftId >= record.nextRaftId);
  if (isOutdated || confState.votersOutgoing.length > 0) return undefined;
  const removed = confState.learners.find((id) => !namedReplicas(record).some(({ raftId }) => raftId === id));
  if (removed !== undefined)
    return { transition: 'auto', changes: [{ kind: 'remove', id: removed }], context: EMPTY_BYTES };
  const added = record.learners?.find((place) => !members.some(({ raftId }) => raftId === place.raftId));
  if (added === undefined) return undefined;
  const context = encodeChangeNote({ places: [added], settles: 0 });
  return { transition: 'auto', changes: [{ kind: 'add-learner', id: added.raftId }], context };
}
