import type { ClusterConfig } from '@flotilla/wire';

/** Decides whether the groups have reported every shard (docs/internals/backups.md#backups-of-ranges). */

type Reported = readonly { readonly shard: number; readonly divisions?: number }[];

/**
 * The numbers that no group has reported. Each division has added one, so the reports of a range cluster determine its shard
 * count, even if the config is older or newer than they are.
 */
export function missingShards({ shards, origins = [] }: ClusterConfig, reported: Reported): number[] {
  const present = new Map(reported.map(({ shard, divisions = 0 }) => [shard, divisions]));
  const count = [...present.values()].reduce((sum, each) => sum + each, shards.length - origins.length);
  const length = Math.max(count, 1 + Math.max(...present.keys()));
  const missing = Array.from({ length }, (_, shard) => shard).filter((shard) => !present.has(shard));
  // A new shard does not count if its parent was reported from before the split.
  return missing.length === 0 && length > count ? [count] : missing;
}

/** Whether a group reports a shard of a doubling that the config does not show yet. */
export function hasDoubled({ shards, origins }: ClusterConfig, reported: Reported): boolean {
  return origins === undefined && reported.some(({ shard }) => shard >= shards.length);
}
