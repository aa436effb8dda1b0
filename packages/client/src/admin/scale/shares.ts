import type { ClusterConfig, ShardRecord } from '@flotilla/wire';
import { hasListedMoves, type Pool, poolsOf } from '@flotilla/wire/internal/pools';

/** Describes how the controller shares the shards among the groups, with and without placed prefixes. */

export { poolsOf };

/** The groups that hold placed prefixes, or can receive them. Scaling keeps them all. */
export function reservedGroups(config: ClusterConfig): ReadonlySet<number> {
  const placed = poolsOf(config).filter(({ regions }) => regions !== undefined);
  return new Set(placed.flatMap((pool) => [...pool.gids, ...shardsByHome(config, pool).keys()]));
}

/** The unplaced shards by their homes, and those of `groups` that get an equal share of them. */
export function evenShares(
  config: ClusterConfig,
  groups: readonly { readonly gid: number }[],
): {
  readonly homes: ReadonlyMap<number, readonly ShardRecord[]>;
  readonly gids: readonly number[];
  readonly share: number;
} {
  const pools = poolsOf(config);
  const unplaced = pools.pop() as Pool;
  const others = groups.filter(({ gid }) => !pools.some(({ gids }) => gids.includes(gid)));
  const gids = (others.length > 0 ? others : groups).map(({ gid }) => gid);
  return { homes: shardsByHome(config, unplaced), gids, share: unplaced.shards.length / gids.length };
}

/** Whether a pool is uneven, or has a shard in another group. A rebalance does not move pinned shards, and only ensures that each group has a key range. */
export function canRebalance(config: ClusterConfig): boolean {
  const isListed = hasListedMoves(config);
  const splitting = isListed ? config.shards[config.extensions?.split?.shard ?? -1] : undefined;
  return poolsOf(config).some((pool) => {
    if (pool.gids.length === 0) return false;
    const homes = shardsByHome(config, pool);
    const fewest = Math.min(...pool.gids.map((gid) => homes.get(gid)?.length ?? 0));
    const least = isListed && fewest > 0 ? Number.POSITIVE_INFINITY : fewest;
    return config.groups.some(({ gid, leaving }) => {
      const held = homes.get(gid) ?? [];
      const most = pool.gids.includes(gid) ? least + 1 : 0;
      return !leaving && held.length > most && held.some((record) => !record.pinned && record !== splitting);
    });
  });
}

/** Groups the shards of a pool by their owner after the open moves. */
function shardsByHome({ shards }: ClusterConfig, pool: Pool): ReadonlyMap<number, readonly ShardRecord[]> {
  return Map.groupBy(
    pool.shards.flatMap((shard) => shards[shard] ?? []),
    ({ owner, intent }) => intent?.target ?? owner,
  );
}
