import type { StoreId } from '@flotilla/base';
import type { PlannedMove, ShardLoad } from '@flotilla/controller';
import { type ClusterConfig, type MovePlan, PLAN_MOVES_MAX } from '@flotilla/wire';
import type { ShardReport, StoreReport } from './report.ts';

/** Where nothing limits copying: what a store takes in per second. */
const UNLIMITED_BYTES_PER_SECOND = 40_000_000;
/** What a move takes besides copying: its steps in two logs, and the config at its end. */
const MOVE_SECONDS = 0.1;

type Reports = ReadonlyMap<StoreId, StoreReport>;

/** By shard, what its group's leader says. */
function shardReports(reports: Reports): ReadonlyMap<number, ShardReport> {
  const found = new Map<number, ShardReport>();
  for (const { replicas } of reports.values()) {
    for (const { serving } of replicas) for (const report of serving) found.set(report.shard, report);
  }
  return found;
}

/**
 * What all shards cost, as the controller takes it; empty while not all of them are measured, since a gap would look
 * idle. A shard that is between two groups has no leader that could say, and cannot be sent anywhere now.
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
 * What moves come to, under the config that orders them. The time is an estimate for the store that has most to take in
 * as the leader of targets: its bytes at the pace of the policy, and a little for each move, as many at once as that allows.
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
  const pace = moveBytesPerSecond === 0 ? UNLIMITED_BYTES_PER_SECOND : moveBytesPerSecond;
  const leaders = leadersOf(config, reports);
  const secondsOfStores = new Map<StoreId | undefined, number>();
  for (const move of sized) {
    const store = leaders.get(move.to);
    const seconds = move.bytes / pace + MOVE_SECONDS / movesPerStore;
    secondsOfStores.set(store, (secondsOfStores.get(store) ?? 0) + seconds);
  }
  return {
    moves: sized.slice(0, PLAN_MOVES_MAX),
    count: moves.length,
    bytes,
    seconds: Math.ceil(Math.max(0, ...secondsOfStores.values())),
  };
}

/** By gid, the store that leads the group, or is the first to lead it. */
function leadersOf({ groups }: ClusterConfig, reports: Reports): ReadonlyMap<number, StoreId | undefined> {
  const leaders = new Map(groups.map(({ gid, replicas }) => [gid, replicas[0]?.storeId]));
  for (const [storeId, { replicas }] of reports) {
    for (const { gid, role } of replicas) if (role === 'leader') leaders.set(gid, storeId);
  }
  return leaders;
}
