import { must } from '@flotilla/base';
import { type ClusterConfig, limits } from '@flotilla/wire';
import { keyRule, nextRule } from '@flotilla/wire/internal/extent';
import { missingBounds, type PlacedKeys } from '@flotilla/wire/internal/placed-ranges';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { type Refused, refused } from '../commands/decision.ts';

/** Returns the config as it would be after the splits that give the keys of a rule their own shards. */
export function withBounds(config: ClusterConfig, rule: PlacedKeys): ClusterConfig | Refused {
  const { prefix } = rule;
  const [bound] = missingBounds(config, rule);
  if (bound === undefined) return config;
  const { key, shard, kind } = bound;
  const { shards, origins = [] } = config;
  const map = shardMapOf(config);
  if (map.extent(shard).modulus > 1) {
    const what = `the ${kind} of prefix "${prefix}" are inside a spread range, which cannot be split at a key`;
    const advice = `${kind === 'keys' ? 'place the whole spread prefix, or ' : ''}use a prefix with a hash tag`;
    return refused('cannot-split', `${what}: ${advice}; see flotilla shards`);
  }
  if (shards.length === limits.shardCountMax) {
    const what = `prefix "${prefix}" needs shards of its own, which would exceed the limit of ${limits.shardCountMax}`;
    return refused('limit-reached', `${what}: place it in another cluster`);
  }
  const origin = { parent: shard, rule: nextRule(map.extent(shard), map.depthOf(shard), keyRule(key)) };
  const upper = must(shards[shard], 'a shard of the map has a record');
  return withBounds({ ...config, shards: [...shards, upper], origins: [...origins, origin] }, rule);
}
