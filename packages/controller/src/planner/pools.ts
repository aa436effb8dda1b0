import { must } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { poolsOf } from '@flotilla/wire/internal/pools';
import type { PlannedMove } from './intents.ts';
import { type PlanInput, planInput, planUnassigned } from './planner.ts';

/** Plans one pool as if it were a cluster. Its shards are numbered from 0, and `numbers` has their real numbers. */
type PoolPlanner = (input: PlanInput, numbers: readonly number[]) => readonly PlannedMove[];

/** Runs a planner once for each pool that has a group. A cluster without placed prefixes is one pool. */
export function planPools(config: ClusterConfig, planner: PoolPlanner): readonly PlannedMove[] {
  const cluster = planInput(config);
  const shardAt = (shard: number) => must(cluster.shards[shard], 'a shard of a pool exists');
  return poolsOf(config).flatMap(({ regions, shards, gids }) => {
    if (gids.length === 0) return [];
    // An operator may move an unplaced shard to any group.
    const isPinnedElsewhere = (shard: number): boolean => {
      const { isPinned, home } = shardAt(shard);
      return isPinned && !gids.includes(home) && cluster.groups.includes(home);
    };
    const numbers = regions === undefined ? shards.filter((shard) => !isPinnedElsewhere(shard)) : shards;
    return planner({ shards: numbers.map(shardAt), groups: gids }, numbers).map((move) => ({
      ...move,
      shard: must(numbers[move.shard], 'a planned shard is in its pool'),
    }));
  });
}

/** Assigns the given shards to the smallest groups of their pools. */
export function planIntoPools(config: ClusterConfig, shards: ReadonlySet<number>): readonly PlannedMove[] {
  return planPools(config, (input, numbers) =>
    planUnassigned(
      input,
      [...shards].map((shard) => numbers.indexOf(shard)).filter((at) => at >= 0),
    ),
  );
}
