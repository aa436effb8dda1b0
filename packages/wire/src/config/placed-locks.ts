// Whether a placement rule covers the locks and elections of its prefix, and whether it could (docs/internals/placement.md).
import { shardMapOf } from '../data/shard-map.ts';
import type { ClusterConfig } from './config.ts';
import { missingBounds, type PlacedKeys, placedShards } from './placed-ranges.ts';

/** `closed` is a cluster that must keep the shards of another one. */
export type LockObstacle = 'spread' | 'closed';

/** What an operator can do about each obstacle. */
export const lockRemedies: Readonly<Record<LockObstacle, string>> = {
  spread: 'their keys are in a spread range, which cannot be split: take them through db.namespace(PREFIX)',
  closed: 'place the prefix again on the primary, or once the restore has finished',
};

/** In the hash layout, the hash tag of the prefix keeps them in its shard. */
export function hasUnplacedLocks(config: ClusterConfig, rule: PlacedKeys): boolean {
  const all = placedShards(config, { prefix: rule.prefix, coversLocks: true });
  return all.length > placedShards(config, rule).length;
}

/** Whether a rule for the prefix could cover them without any split. */
export function hasLockBounds(config: ClusterConfig, prefix: string): boolean {
  return config.origins !== undefined && missingBounds(config, { prefix, coversLocks: true }).length === 0;
}

/** Why a rule in the range layout cannot cover them. The config does not show a restore, which also closes a cluster. */
export function lockObstacle(config: ClusterConfig, prefix: string): LockObstacle | undefined {
  const bounds = missingBounds(config, { prefix, coversLocks: true });
  if (bounds.some(({ shard }) => shardMapOf(config).extent(shard).modulus > 1)) return 'spread';
  const { role = 'primary' } = config.extensions?.standby ?? {};
  return bounds.length > 0 && role !== 'primary' ? 'closed' : undefined;
}
