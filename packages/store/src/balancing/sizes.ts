import { type ControllerGroup, homeOf } from '@flotilla/controller';
import type { ClusterConfig } from '@flotilla/wire';
import type { ClusterLoad } from './cluster-load.ts';
import { SIZE_GAP_BYTES } from './load-report.ts';
import { previewRebalance, type ShardRelief } from './relief.ts';

/** Pure functions that decide whether to even out the sizes of groups. */

const GAIN_BYTES_MIN = SIZE_GAP_BYTES / 4;
/** The multiple of the mean work at which the planner stops balancing. */
const EVEN_WORK_MAX = 1.1;

/** Returns the moves of `rebalance` by size alone, if a group and all receivers end well below that group's size. */
export function planSizeMoves(
  { config, shardBytes }: ClusterLoad,
  controller: Pick<ControllerGroup, 'preview'>,
): ShardRelief | undefined {
  const before = sumByGroup(config, shardBytes);
  if (Math.max(...before) - Math.min(...before) < SIZE_GAP_BYTES) return undefined;
  const loads = shardBytes.map((bytes) => ({ work: 0, bytes }));
  const plan = previewRebalance(config, loads, controller);
  const after = sumByGroup(plan.after, shardBytes);
  const largestReceiver = Math.max(...after.filter((bytes, at) => bytes > (before[at] ?? 0)));
  const helps = before.some(
    (bytes, at) => bytes - Math.max(after[at] ?? 0, largestReceiver) >= GAIN_BYTES_MIN,
  );
  return helps ? plan : undefined;
}

/** Whether this work would be uneven in the config `after`, and more so than in `before`. */
export function concentratesWork(
  work: ClusterLoad['shardWork'],
  before: ClusterConfig,
  after: ClusterConfig,
): boolean {
  // The work was measured before shards were split.
  if (work.length !== before.shards.length) return false;
  const present = sumByGroup(before, work);
  const mean = present.reduce((sum, each) => sum + each, 0) / present.length;
  return Math.max(...sumByGroup(after, work)) > Math.max(...present, EVEN_WORK_MAX * mean);
}

/** In the order of `groups`. A moving shard counts for its target. */
function sumByGroup({ groups, shards }: ClusterConfig, values: readonly (number | undefined)[]): number[] {
  const sums = new Map<number, number>();
  for (const [shard, gid] of shards.map(homeOf).entries())
    sums.set(gid, (sums.get(gid) ?? 0) + (values[shard] ?? 0));
  return groups.map(({ gid }) => sums.get(gid) ?? 0);
}
