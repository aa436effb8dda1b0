import type { StoreLocation } from '@flotilla/base';
import type { FaultTolerance, GroupStatus, StoreStatus } from '@flotilla/wire';
import { voterObstacles } from '@flotilla/wire/internal/voters';

type Group = Pick<GroupStatus, 'gid' | 'shards' | 'leader' | 'replicas'>;

/** Whether the cluster needs the group to serve. */
export function isNeeded({ gid, shards }: Group): boolean {
  return gid === 0 || shards > 0;
}

/** Counts the failures that the weakest group survives. */
export function faultTolerance(
  groups: readonly Group[],
  known: readonly (StoreLocation & Pick<StoreStatus, 'up' | 'diskFreeBytes'>)[],
): FaultTolerance | undefined {
  if (groups.every(({ shards }) => shards === 0)) return undefined;
  const stores = new Map(known.filter(({ up }) => up).map((store) => [store.storeId, store]));
  const needed = groups.filter(isNeeded).map(({ leader, replicas }) => {
    const obstacles = voterObstacles(replicas, (storeId) => stores.get(storeId)?.diskFreeBytes);
    const working = replicas
      .filter((voter) => !obstacles.has(voter))
      .flatMap(({ storeId }) => stores.get(storeId) ?? []);
    const quorum = Math.floor(replicas.length / 2) + 1;
    return { working, spare: leader === '' ? 0 : working.length - quorum };
  });
  const countAt = (level: keyof StoreLocation): number =>
    Math.min(...needed.map(({ working, spare }) => domainsWithin(spare, working, level)));
  const voters = needed.flatMap(({ working }) => working);
  const isKnown = (level: keyof StoreLocation): boolean =>
    voters.length > 0 && voters.every((store) => store[level]);
  return {
    stores: countAt('storeId'),
    ...(isKnown('node') && { nodes: countAt('node') }),
    ...(isKnown('zone') && { zones: countAt('zone') }),
    ...(isKnown('region') && { regions: countAt('region') }),
  };
}

/** Returns how many of the largest domains together hold at most `spare` voters. */
function domainsWithin(spare: number, voters: readonly StoreLocation[], level: keyof StoreLocation): number {
  const sizes = [...Map.groupBy(voters, (store) => store[level]).values()].map(({ length }) => length);
  let [count, lost] = [0, 0];
  for (const size of sizes.sort((one, other) => other - one)) {
    lost += size;
    if (lost <= spare) count++;
  }
  return count;
}
