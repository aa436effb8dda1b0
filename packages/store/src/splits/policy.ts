// When key ranges split by themselves (docs/internals/sharding.md).
import type { ClusterConfig } from '@flotilla/wire';
import { SPLIT_BYTES_DEFAULT } from '@flotilla/wire/internal/extent';

/** Beyond this count, the size at which a shard splits rises in proportion to the count. */
const FEW_SHARDS = 16;
/** The remaining numbers are kept for growth. */
export const HEAT_SHARDS_MAX = 1_024;

export const splitCauses = ['size', 'heat'] as const;
export type SplitCause = (typeof splitCauses)[number];

/** Why a large or hot shard does not split. */
export const unsplitReasons = [
  'disk-space',
  'indivisible',
  'hot-key',
  'ascending-keys',
  'shard-limit',
] as const;
export type UnsplitReason = (typeof unsplitReasons)[number];

/** Whether the policy allows automatic splits, and the balancing that follows any split. */
export function hasSplitPolicy({ policy }: ClusterConfig): boolean {
  return policy.autoSplit === true && policy.maintenance !== true;
}

/** A standby only repeats the splits of its primary. */
export function splitsAutomatically(config: ClusterConfig): boolean {
  return hasSplitPolicy(config) && (config.extensions?.standby?.role ?? 'primary') === 'primary';
}

/** The size above which a shard splits. */
export function splitBytesOf({ policy, shards }: ClusterConfig): number {
  return (policy.splitBytes ?? SPLIT_BYTES_DEFAULT) * Math.max(1, shards.length / FEW_SHARDS);
}
