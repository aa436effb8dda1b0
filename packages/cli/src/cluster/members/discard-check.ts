import { DISK_RESERVE_BYTES, formatBytes, formatList, type StoreId } from '@flotilla/base';
import type { ClusterStatus, GroupStatus } from '@flotilla/client';

/** Decides from the status whether the data of some stores may be deleted. Each function returns why not, or undefined. */

type Replica = GroupStatus['replicas'][number];

const groupName = ({ gid }: GroupStatus): string => (gid === 0 ? 'the controller group' : `group ${gid}`);

function allReplicas({ replicas, incoming, learners = [] }: GroupStatus): readonly Replica[] {
  return [...replicas, ...(incoming === undefined ? [] : [incoming]), ...learners];
}

/**
 * Every committed write is on a quorum, so a quorum on the other stores has a copy of it. A replica counts only if it has all
 * that was committed in the `earlier` status, and has space for more.
 */
export function missingQuorum(
  status: ClusterStatus,
  stores: readonly StoreId[],
  earlier: ClusterStatus,
): string | undefined {
  const freeBytes = new Map(status.stores.map((store) => [store.storeId, store.diskFreeBytes]));
  for (const group of status.groups) {
    if (!allReplicas(group).some(({ storeId }) => stores.includes(storeId))) continue;
    const { gid, replicas, incoming, leader } = group;
    if (leader === '') return `${groupName(group)} has no leader: see flotilla doctor`;
    const committed = earlier.groups.find((each) => each.gid === gid)?.commitIndex || group.commitIndex;
    const works = ({ storeId, role, match }: Replica): boolean =>
      (role === 'leader' || (role === 'follower' && match >= committed)) &&
      (freeBytes.get(storeId) ?? 0) >= DISK_RESERVE_BYTES;
    // The status does not show whether the new replica of a replacement has become a voter, so both cases must hold.
    const memberships =
      incoming !== undefined && works(incoming) ? [replicas, [...replicas, incoming]] : [replicas];
    for (const voters of memberships) {
      const others = voters.filter(({ storeId }) => !stores.includes(storeId));
      const missing = others.filter((replica) => !works(replica)).map(({ storeId }) => storeId);
      const left = others.length - missing.length;
      if (left > voters.length / 2) continue;
      const advice =
        missing.length > 0
          ? `check that you have named the right store; a replica does not count if it is down, is behind or has less than ${formatBytes(DISK_RESERVE_BYTES)} free, as on ${formatList(missing)}`
          : 'name fewer stores, or first move the replicas with flotilla drain';
      return `${groupName(group)} would keep ${left} of its ${voters.length} replicas, which is no quorum: ${advice}`;
    }
  }
  return undefined;
}

export function runningStore(status: ClusterStatus, stores: readonly StoreId[]): string | undefined {
  const running = status.stores.find(({ storeId, up }) => up && stores.includes(storeId));
  return running && `${running.storeId} is up: check that you have named the right store and cluster`;
}

/** A recovery needs every replica that is left. */
export function survivingData({ groups }: ClusterStatus, stores: readonly StoreId[]): string | undefined {
  const hasQuorum = ({ replicas }: GroupStatus): boolean =>
    replicas.filter(({ role }) => role !== 'unknown').length > replicas.length / 2;
  if (groups.every(hasQuorum))
    return 'every group has a quorum, so this cluster needs no recovery: check that you have chosen the right cluster';
  const running = groups.flatMap(allReplicas).filter(({ role }) => role !== 'unknown');
  const survivors = stores.filter((storeId) => running.some((replica) => replica.storeId === storeId));
  if (survivors.length === 0) return undefined;
  return `replicas still run on ${formatList(survivors)}, and the recovery needs them: name only the lost stores`;
}
