import type { ClusterConfig } from '@flotilla/wire';
import type { PinReport } from '@flotilla/wire/internal/read-snapshots';
import type { Copy } from '../instant/round.ts';
import { Routes } from '../routing/routes.ts';
import type { PinnedShards } from './pinned-reads.ts';

/**
 * Returns the map of the reported shards, or undefined unless they divide all keys among them. The split of a range is unknown
 * until the config has it.
 */
export function mapReported(
  config: ClusterConfig,
  reported: readonly Copy<PinReport>[],
): Pick<PinnedShards, 'routes' | 'gids'> | undefined {
  const routes = new Routes();
  routes.take(config);
  for (const { shard, depth, epoch, gid } of reported) {
    // The halves of a doubling follow from the number of their parent.
    const hasDoubled =
      config.origins === undefined && shard < routes.shardCount && depth === routes.depth + 1;
    if (hasDoubled && epoch >= routes.mergeEpoch) routes.split({ shard, depth: routes.depth }, gid, epoch);
  }
  const gids = new Map(reported.map(({ shard, gid }) => [shard, gid]));
  const isComplete =
    gids.size === reported.length &&
    gids.size === routes.map.all().length &&
    reported.every((id) => routes.map.has(id) && !routes.hasSplit(id));
  return isComplete ? { routes, gids } : undefined;
}
