import type { PlacementCandidate } from '@flotilla/base';
import { groupsByStore } from './by-store.ts';
import type { FindingContext } from './context.ts';

export interface LocatedStore extends PlacementCandidate {
  /** Whether the store responded and is not draining. */
  readonly isUsable: boolean;
}

/** Returns the stores of each group's voters by gid, in the order of `stores`. */
export function locatedVoters(
  { groups }: FindingContext,
  stores: readonly LocatedStore[],
): ReadonlyMap<number, readonly LocatedStore[]> {
  const voters = new Map(groups.map(({ gid }): [number, LocatedStore[]] => [gid, []]));
  const voting = groupsByStore(groups, ({ replicas }) => replicas);
  for (const store of stores)
    for (const { gid } of voting.get(store.storeId) ?? []) voters.get(gid)?.push(store);
  return voters;
}

/** Returns all stores with their failure domains and replica counts. */
export function locatedStores({ config, groups, reports }: FindingContext): LocatedStore[] {
  const counts = new Map<string, number>();
  for (const { storeId } of groups.flatMap(({ replicas }) => replicas)) {
    counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
  }
  const learners = new Set(
    config.groups.flatMap((group) => group.learners ?? []).map(({ storeId }) => storeId),
  );
  return config.stores.map((store) => ({
    ...store,
    node: reports.get(store.storeId)?.vitals.node,
    replicas: counts.get(store.storeId) ?? 0,
    hasReadReplicas: learners.has(store.storeId),
    isUsable: !store.draining && reports.has(store.storeId),
  }));
}
