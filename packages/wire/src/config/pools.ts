// The groups that may hold the shards of placed prefixes (docs/internals/placement.md).

import { type ClusterConfig, type GroupRecord, namedReplicas, type StoreRecord } from './config.ts';
import { placedShards } from './placed-ranges.ts';
import type { PrefixPlacement } from './prefix-placements.ts';

/** Shards, and the groups among which they are balanced. */
export interface Pool {
  /** Undefined for the shards that no rule places. */
  readonly regions: readonly string[] | undefined;
  readonly shards: readonly number[];
  /** Excludes leaving groups. */
  readonly gids: readonly number[];
}

export function prefixPlacementsOf({ extensions }: ClusterConfig): readonly PrefixPlacement[] {
  return extensions?.prefixPlacements ?? [];
}

/** Both lists must be sorted. */
export function sameRegions(left: readonly string[] | undefined, right: readonly string[]): boolean {
  return left?.length === right.length && left.every((region, at) => region === right[at]);
}

/** Returns why a group may not hold a shard that is placed in these regions, or undefined if it may. */
export function poolObstacle(
  config: ClusterConfig,
  group: GroupRecord,
  regions: readonly string[],
  toleratedStores: readonly string[] = [],
): string | undefined {
  if (!hasPoolPolicy(config, group.gid, regions))
    return `no policy of its own with --regions ${regions.join(',')}`;
  const outside = storesOutside(config, group, regions).find(
    ({ storeId }) => !toleratedStores.includes(storeId),
  );
  return outside && `a replica on ${outside.storeId} (${outside.region ?? 'no region'})`;
}

export function hasPoolPolicy(
  { extensions }: ClusterConfig,
  gid: number,
  regions: readonly string[],
): boolean {
  return sameRegions(extensions?.placements?.[gid]?.regions, regions);
}

/** The stores in other regions that have or will receive a replica of the group. */
export function storesOutside(
  { stores, extensions }: ClusterConfig,
  group: GroupRecord,
  regions: readonly string[],
): StoreRecord[] {
  const holders = [
    ...namedReplicas(group).map(({ storeId }) => storeId),
    ...(extensions?.replicaTargets?.find(({ gid }) => gid === group.gid)?.stores ?? []),
  ];
  return stores.filter(({ storeId, region = '' }) => holders.includes(storeId) && !regions.includes(region));
}

/** The groups that can receive a shard that is placed in these regions. */
export function poolGroups(config: ClusterConfig, regions: readonly string[]): number[] {
  return config.groups
    .filter((group) => !group.leaving && poolObstacle(config, group, regions) === undefined)
    .map(({ gid }) => gid);
}

/**
 * Partitions the shards into one pool for each set of regions, and a last one for the unplaced shards. That one has the
 * remaining groups, or all groups if none remains.
 */
export function poolsOf(config: ClusterConfig): Pool[] {
  const pools: (Pool & { readonly shards: number[] })[] = [];
  const unplaced = new Set(config.shards.keys());
  for (const rule of prefixPlacementsOf(config)) {
    const { regions } = rule;
    const shards = placedShards(config, rule).filter((shard) => unplaced.delete(shard));
    const pool = pools.find((each) => sameRegions(each.regions, regions));
    if (pool === undefined) pools.push({ regions, shards, gids: poolGroups(config, regions) });
    else pool.shards.push(...shards);
  }
  const live = config.groups.filter(({ leaving }) => !leaving).map(({ gid }) => gid);
  const reserved = new Set(pools.flatMap(({ gids }) => gids));
  const others = live.filter((gid) => !reserved.has(gid));
  return [...pools, { regions: undefined, shards: [...unplaced], gids: others.length > 0 ? others : live }];
}
