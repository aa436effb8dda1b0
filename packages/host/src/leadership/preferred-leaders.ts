import { placementOf, type StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupRecord } from '@flotilla/wire';

/**
 * Returns the preferred leader of each group, by gid: the eligible store with the fewest groups assigned so far. It
 * depends only on the config, so all stores compute the same result.
 */
export function preferredLeaders(config: ClusterConfig): ReadonlyMap<number, StoreId> {
  const { controller, groups, stores } = config;
  const draining = new Set(stores.filter((store) => store.draining).map((store) => store.storeId));
  const counts = new Map<StoreId, number>();
  const leaders = new Map<number, StoreId>();
  for (const group of [controller, ...groups]) {
    const replicas = group.replicas.filter(({ storeId }) => isInLeaderRegion(config, group.gid, storeId));
    const leader =
      leastLoadedStore({ ...group, replicas }, draining, counts) ?? leastLoadedStore(group, draining, counts);
    if (leader === undefined) continue;
    counts.set(leader, (counts.get(leader) ?? 0) + 1);
    leaders.set(group.gid, leader);
  }
  return leaders;
}

/** True for every store if the group's policy names no leader region. */
export function isInLeaderRegion(
  { extensions, stores }: ClusterConfig,
  gid: number,
  storeId: StoreId,
): boolean {
  const { leaderRegion } = placementOf(extensions?.placements, gid);
  return (
    leaderRegion === undefined ||
    stores.some((store) => store.storeId === storeId && store.region === leaderRegion)
  );
}

function leastLoadedStore(
  { replicas, change }: GroupRecord,
  draining: ReadonlySet<StoreId>,
  counts: ReadonlyMap<StoreId, number>,
): StoreId | undefined {
  let least: StoreId | undefined;
  let count = Number.POSITIVE_INFINITY;
  for (const { storeId, raftId } of replicas) {
    const own = counts.get(storeId) ?? 0;
    if (draining.has(storeId) || raftId === change?.remove || own >= count) continue;
    least = storeId;
    count = own;
  }
  return least;
}
