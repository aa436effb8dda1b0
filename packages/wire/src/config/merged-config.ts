import type { ClusterConfig } from './config.ts';
import { missingBounds, type PlacedKeys, placedShards } from './placed-ranges.ts';
import type { PrefixPlacement } from './prefix-placements.ts';

/** Returns a range config without the splits beyond a shard count. */
export function mergedConfig(config: ClusterConfig, shardCount: number): ClusterConfig {
  const { shards, origins = [] } = config;
  return { ...config, shards: shards.slice(0, shardCount), origins: origins.slice(0, shardCount - 1) };
}

/** A rule stops covering locks and elections if that needs a split beyond a shard count, which the primary lacks too. */
export function rulesAfterMerge(config: ClusterConfig, shardCount: number): PrefixPlacement[] | undefined {
  return config.extensions?.prefixPlacements?.map((rule) =>
    needsSplits(config, shardCount, rule) ? { prefix: rule.prefix, regions: rule.regions } : rule,
  );
}

function needsSplits(config: ClusterConfig, shardCount: number, rule: PlacedKeys): boolean {
  const merged = mergedConfig(config, shardCount);
  const placed = new Set(placedShards(config, rule));
  return (
    missingBounds(merged, rule).length > 0 || placedShards(merged, rule).some((shard) => !placed.has(shard))
  );
}

/** Says which placement rule needs a split beyond a shard count, if any does. */
export function mergeObstacle(config: ClusterConfig, shardCount: number): string | undefined {
  const rule = rulesAfterMerge(config, shardCount)?.find((each) => needsSplits(config, shardCount, each));
  return (
    rule &&
    `the placement rule for prefix "${rule.prefix}" needs a split that the primary does not have: remove the rule from this cluster with \`flotilla placement --prefix PREFIX --clear\``
  );
}
