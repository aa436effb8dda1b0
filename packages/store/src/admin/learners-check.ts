import { formatList, type StoreId } from '@flotilla/base';
import type { AdminReply, AdminRequest, ClusterConfig } from '@flotilla/wire';
import { formatGroup } from './findings/context.ts';
import { receiverProblem, type StoreStates, unavailableMembers } from './replicas-check.ts';
import { failure } from './replies.ts';

/** The requests that can delete a read replica. */
export type LearnerRequest = Extract<AdminRequest, { method: 'setLearners' | 'replace' | 'drain' }>;

/**
 * Returns why a request must not delete a read replica now, or undefined. Unlike a voter, a read replica is deleted as soon
 * as the config omits it, without the consent of its group.
 */
export function learnerRemovalProblem(
  config: ClusterConfig,
  request: LearnerRequest,
  states: StoreStates,
): AdminReply | undefined {
  for (const group of config.groups) {
    const removed = group.learners?.find(({ storeId }) => removes(request, group.gid, storeId));
    if (removed === undefined) continue;
    const name = formatGroup(group.gid);
    const unavailable = unavailableMembers(group, states);
    if (2 * unavailable.length >= group.replicas.length) {
      const what = `${name} has no healthy replica on ${formatList(unavailable)}, so its read replica on ${removed.storeId} may hold the last copy`;
      return failure('quorum-endangered', `${what}: restore the quorum first; see flotilla doctor`);
    }
    if (request.method === 'replace') return receiverProblem(config, group, [request.params.to], states);
  }
  return undefined;
}

function removes({ method, params }: LearnerRequest, gid: number, storeId: StoreId): boolean {
  if (method === 'drain') return params.store === storeId;
  return (
    params.gid === gid && (method === 'replace' ? params.from === storeId : !params.stores.includes(storeId))
  );
}
