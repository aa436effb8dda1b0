import type { ClusterConfig } from './config.ts';
import { missingBounds, placedShards } from './placed-ranges.ts';

/** Returns a range config without the splits beyond a shard count. */
export function mergedConfig(config: ClusterConfig, shardCount: number): ClusterConfig {
  const { shards, origins = [] } = config;
  return { ...config, shards: shards.slice(0, shardCount), origins: origins.slice(0, shardCount - 1) };
}

/** Says which placement rule needs a split beyond a shard count, if any does. */
export function mergeObstacle(config: ClusterConfig, shardCount: number): string | undefined {
  const merged = mergedConfig(config, shardCount);
  const rule = config.extensions?.prefixPlacements?.find(({ prefix }) => {
    const placed = new Set(placedShards(config, prefix));
    return (
      missingBounds(merged, prefix).length > 0 ||
      placedShards(merged, prefix).some((shard) => !placed.has(shard))
    );
  });
  return (
    rule &&
    `the placement rule for prefix "${rule.prefix}" needs a split that the primary does not have: remove the rule from this cluster with \`flotilla placement --prefix PREFIX --clear\``
  );
}
