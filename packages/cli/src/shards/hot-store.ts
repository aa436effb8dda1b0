import { formatCount, formatList, groupBy } from '@flotilla/base';
import type { ClusterConfig, Db } from '@flotilla/client';
import { poolsOf } from '@flotilla/client/internal/shares';
import { withoutAdvice } from '../scale/advice.ts';
import type { ProblemInput, StatusInput } from '../text/status.ts';
import { HOT_OPERATIONS, TOLERANCE } from './hot-shard.ts';

type Admin = Pick<Db['admin'], 'config'>;
type Groups = StatusInput['groups'];

const TURN_ON = 'flotilla policy --auto on';
/** The first format whose new clusters balance by default. */
const DEFAULT_SINCE_FORMAT = 5;

/** Reports a store that serves much more than its share, and an upgraded cluster that does not balance automatically. */
export async function balancingAdvice(admin: Admin, status: StatusInput): Promise<readonly ProblemInput[]> {
  const groups = status.groups.filter(({ gid }) => gid !== 0);
  const leaders = possibleLeaders(groups);
  if (status.health !== 'healthy' || leaders < 2 || status.moves.length > 0) return [];
  const config = await admin.config().catch(withoutAdvice);
  if (config === undefined) return [];
  const hot = hotStore(groups, leaders, status.hottest[0]?.operations ?? 0, config);
  if (hot !== undefined) return [hot];
  if (config.policy.auto || (config.format ?? 1) < DEFAULT_SINCE_FORMAT) return [];
  // In a cluster that started with balancing, an operator has turned it off.
  if ((await admin.config(1).catch(withoutAdvice))?.policy.auto !== false) return [];
  return [
    {
      severity: 'advice',
      what: 'automatic rebalancing is off',
      evidence: 'it is on in new clusters, but an upgraded cluster keeps its setting',
      next: 'turn it on, so that the cluster removes hot spots by itself',
      command: TURN_ON,
    },
  ];
}

function hotStore(
  groups: Groups,
  leaders: number,
  hottestShard: number,
  config: ClusterConfig,
): ProblemInput | undefined {
  const [storeId, led] = [...groupBy(groups, ({ leader }) => leader)].reduce((most, each) =>
    operationsOf(each[1]) > operationsOf(most[1]) ? each : most,
  );
  const [served, total] = [operationsOf(led), operationsOf(groups)];
  // Some store must serve the hottest shard.
  if (served < Math.max(HOT_OPERATIONS, TOLERANCE * Math.max(total / leaders, hottestShard)))
    return undefined;
  const problem = {
    severity: 'advice',
    what: `store ${storeId} serves more than its share`,
    evidence: `it serves ${formatCount(served)} of the cluster's ${formatCount(total)} operations per second`,
  } as const;
  // Shards are balanced only within a pool, so a store that serves its share of one cannot be relieved.
  for (const { regions, gids } of poolsOf(config)) {
    const pool = groups.filter(({ gid }) => gids.includes(gid));
    if (!pool.some((group) => led.includes(group))) continue;
    if (served >= (TOLERANCE * operationsOf(pool)) / possibleLeaders(pool)) continue;
    const keys = regions
      ? `prefixes that are placed in ${formatList(regions)}`
      : 'keys without a placement rule';
    const next = `the ${keys} need more groups or stores: see docs/operations/prefix-placement.md`;
    return { ...problem, next, command: '' };
  }
  if (led.length > Math.ceil(groups.length / leaders)) {
    const next = `it leads ${led.length} of ${groups.length} data groups: spread the leaders`;
    return { ...problem, next, command: 'flotilla scale --plan' };
  }
  if (!config.policy.auto)
    return {
      ...problem,
      next: 'turn automatic rebalancing on, or run flotilla rebalance once',
      command: TURN_ON,
    };
  return {
    ...problem,
    next: 'automatic rebalancing waits for up to 15 minutes unless the store is saturated; you can rebalance now',
    command: 'flotilla rebalance --plan',
  };
}

/** The number of stores that can lead these groups at the same time. */
function possibleLeaders(groups: Groups): number {
  const voters = new Set(groups.flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId)));
  return Math.min(groups.length, voters.size);
}

function operationsOf(groups: Groups): number {
  return groups.reduce((sum, { operations }) => sum + operations, 0);
}
