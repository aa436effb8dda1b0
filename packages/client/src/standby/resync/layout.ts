import type { ClusterConfig } from '@flotilla/wire';
import { layoutOf, type MapDescription } from '@flotilla/wire/internal/shard-map';
import { continuesOrigins } from '../../backup/origins.ts';
import { refusal } from '../../backup/restore-target.ts';

/** Throws unless doublings or splits can give a cluster the shards of the source. Shards never merge. */
export function checkLayout(config: ClusterConfig, source: MapDescription): void {
  const { shardCount, origins } = source;
  const flag = origins === undefined ? `--shards ${shardCount}` : '--layout range';
  const replace = `start the stores of this cluster on empty data directories with ${flag}, and follow without --resync. That gives it a new ID`;
  if (layoutOf(source) !== layoutOf(config))
    throw refusal(
      'layout',
      `the primary has the ${layoutOf(source)} layout and this cluster the ${layoutOf(config)} layout, so nothing was deleted: ${replace}`,
    );
  if (origins !== undefined) {
    if (continuesOrigins(origins, config.origins ?? [])) return;
    throw refusal(
      'other-splits',
      `this cluster has a split that the primary does not have, and shards cannot merge, so nothing was deleted: ${replace}`,
    );
  }
  const doublings = Math.log2(shardCount / config.shards.length);
  if (Number.isInteger(doublings) && doublings >= 0) return;
  const advice = Number.isInteger(doublings)
    ? 'run `flotilla shards double` on the primary until the counts are equal, and try again'
    : replace;
  throw refusal(
    'shard-count',
    `the primary has a shard count of ${shardCount} and this cluster of ${config.shards.length}, so nothing was deleted: ${advice}`,
  );
}
