import type { StoreId } from '@flotilla/base';
import type { PlannedMove, ShardLoad } from '@flotilla/controller';
import { type ClusterConfig, type MovePlan, PLAN_MOVES_MAX } from '@flotilla/wire';
import type { ShardReport, StoreReport } from '../status/report.ts';

/** The assumed copy rate into a store when the policy sets no limit. */
const UNLIMITED_BYTES_PER_SECOND = 40_000_000;
/** The fixed cost of a move: its steps in two logs and the final config change. */
const MOVE_SECONDS = 0.1;

type Reports = ReadonlyMap<StoreId, StoreReport>;

/** Returns the leaders' reports by shard. */
export function shardReports(reports: Reports): ReadonlyMap<number, ShardReport> {
  const found = new Map<number, ShardReport>();
  for (const { replicas } of reports.values()) {
    for (const { serving } of replicas) for (const report of serving) found.set(report.shard, report);
  }
  return found;
}

/**
 * Returns the load of every shard for the controller, or nothing if any is unmeasured, since it would appear
 * idle. A moving shard is exempt: it may have no leader to report it and cannot be reassigned now.
 */
export function shardLoads(config: ClusterConfig, reports: Reports): readonly ShardLoad[] {
  const known = shardReports(reports);
  const loads: ShardLoad[] = [];
  for (const [shard, { owner, intent }] of config.shards.entries()) {
    const { bytes = 0, rate } = known.get(shard) ?? {};
    if (rate === undefined && owner !== 0 && intent === undefined) return [];
    loads.push({ bytes, work: rate?.work ?? 0 });
  }
  return loads;
}

/**
 * Estimates the size and duration of moves under the config that starts them. The duration is that of the
 * store that imports most as a target leader: its bytes at the policy's rate, plus a fixed cost per move
 * divided by the concurrency limit.
 */
export function makeMovePlan(
  moves: readonly PlannedMove[],
  { config, reports }: { readonly config: ClusterConfig; readonly reports: Reports },
): MovePlan {
  const known = shardReports(reports);
  const sized = moves.map(({ shard, from, to }) => {
    return { shard, from, to, bytes: from === 0 ? 0 : (known.get(shard)?.bytes ?? 0) };
  });
  const bytes = sized.reduce((sum, move) => sum + move.bytes, 0);
  const { moveBytesPerSecond, movesPerStore } = config.policy;
  const bytesPerSecond = moveBytesPerSecond === 0 ? UNLIMITED_BYTES_PER_SECOND : moveBytesPerSecond;
  const leaders = leadersOf(config, reports);
  const secondsOfStores = new Map<StoreId | undefined, number>();
  for (const move of sized) {
    const store = leaders.get(move.to);
    const seconds = move.bytes / bytesPerSecond + MOVE_SECONDS / movesPerStore;
    secondsOfStores.set(store, (secondsOfStores.get(store) ?? 0) + seconds);
  }
  return {
    moves: sized.slice(0, PLAN_MOVES_MAX),
    count: moves.length,
    bytes,
    seconds: Math.ceil(Math.max(0, ...secondsOfStores.values())),
  };
}

/** Returns each group's current or initial leader, by gid. */
function leadersOf({ groups }: ClusterConfig, reports: Reports): ReadonlyMap<number, StoreId | undefined> {
  const leaders = new Map(groups.map(({ gid, replicas }) => [gid, replicas[0]?.storeId]));
  for (const [storeId, { replicas }] of reports) {
    for (const { gid, role } of replicas) if (role === 'leader') leaders.set(gid, storeId);
  }
  return leaders;
}
