import { sameGroup } from '@flotilla/base';
import { storedReplicas } from '@flotilla/host';
import type { ReplicaRecord, StateView } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import { corruptionOf } from './offline-store.ts';

/** The states that an incomplete rebuild has kept. They have no log. */
export function* formerReplicas(
  stateStore: StateView,
  record: ReplicaRecord,
  config: ClusterConfig,
  onCorruption: (message: string) => void,
): Generator<ReplicaRecord> {
  const listed = config.groups.find((each) => sameGroup(each, record.group));
  const isVoter = !record.removed && listed?.replicas.some(({ raftId }) => raftId === record.raftId) === true;
  if (listed === undefined || isVoter) return;
  const last = record.removed ? record.generation : record.generation - 1;
  try {
    for (const { group, generation } of storedReplicas(stateStore, listed.gid))
      if (sameGroup(group, listed) && generation <= last) yield { ...record, generation, removed: true };
  } catch (error) {
    onCorruption(`a former replica of group ${listed.gid} may be omitted: ${corruptionOf(error)}`);
  }
}
