import type { PlacementCandidate } from '@flotilla/base';
import type { FindingContext } from './context.ts';

export interface LocatedStore extends PlacementCandidate {
  /** Whether the store responded and is not draining. */
  readonly isUsable: boolean;
}

/** Returns all stores with their failure domains and replica counts. */
export function locatedStores({ config, groups, reports }: FindingContext): LocatedStore[] {
  const counts = new Map<string, number>();
  for (const { storeId } of groups.flatMap(({ replicas }) => replicas)) {
    counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
  }
  const learners = config.groups.flatMap((group) => group.learners ?? []);
  return config.stores.map((store) => ({
    ...store,
    node: reports.get(store.storeId)?.vitals.node,
    replicas: counts.get(store.storeId) ?? 0,
    hasReadReplicas: learners.some(({ storeId }) => storeId === store.storeId),
    isUsable: !store.draining && reports.has(store.storeId),
  }));
}
