import type { StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupRecord } from '@flotilla/wire';

/**
 * Returns the preferred leader of each group, by gid: the eligible store with the fewest groups assigned so far. It
 * depends only on the config, so all stores compute the same result.
 */
export function preferredLeaders({
  controller,
  groups,
  stores,
}: ClusterConfig): ReadonlyMap<number, StoreId> {
  const draining = new Set(stores.filter((store) => store.draining).map((store) => store.storeId));
  const counts = new Map<StoreId, number>();
  const leaders = new Map<number, StoreId>();
  for (const group of [controller, ...groups]) {
    const leader = leastLoadedStore(group, draining, counts);
    if (leader === undefined) continue;
    counts.set(leader, (counts.get(leader) ?? 0) + 1);
    leaders.set(group.gid, leader);
  }
  return leaders;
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
