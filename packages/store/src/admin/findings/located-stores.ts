import { type KnownStore, knownStores } from '@flotilla/base/internal/store-choice';
import { groupsByStore } from './by-store.ts';
import type { FindingContext } from './context.ts';

/** Returns the stores of each group's voters by gid, in the order of `stores`. */
export function locatedVoters(
  { groups }: FindingContext,
  stores: readonly KnownStore[],
): ReadonlyMap<number, readonly KnownStore[]> {
  const voters = new Map(groups.map(({ gid }): [number, KnownStore[]] => [gid, []]));
  const voting = groupsByStore(groups, ({ replicas }) => replicas);
  for (const store of stores)
    for (const { gid } of voting.get(store.storeId) ?? []) voters.get(gid)?.push(store);
  return voters;
}

/** Returns all stores with their failure domains and replica counts. */
export function locatedStores({ config, groups, reports }: FindingContext): KnownStore[] {
  const running = [...reports].map(([storeId, { vitals }]) => ({ ...vitals, storeId, up: true }));
  return knownStores(config, running, groups);
}
