import { formatCount, formatList } from '@flotilla/base';
import type { GroupStatus, StatusProblem } from '@flotilla/wire';
import { poolsOf } from '@flotilla/wire/internal/pools';
import { ClusterView } from '../../background/cluster-view.ts';
import { conflictOf, conflictText } from '../../background/conflicts.ts';
import type { FindingContext } from './context.ts';

/** Less work is no burden for a leader, however uneven. */
const HOT_WORK = 1_000;
/** How far a store may exceed an even share. */
const TOLERANCE = 1.25;

type Remedy = Pick<StatusProblem, 'next' | 'command'>;

/** Reports a store that serves much more than its share, and why the cluster does not relieve it. */
export function findHotStore({ config, groups: all, reports, addProblem }: FindingContext): void {
  const groups = all.filter(({ gid }) => gid !== 0);
  const leaders = possibleLeaders(groups);
  const view = new ClusterView(config, reports);
  // A store that is down explains the load of the others, and open moves may be the relief.
  const isSettled = groups.every(({ replicas }) => replicas.every(({ storeId }) => reports.has(storeId)));
  if (leaders < 2 || !isSettled || config.shards.some(({ intent }) => intent?.paused === false)) return;
  const storeId = [...reports.keys()].reduce((most, id) => (view.workOf(id) > view.workOf(most) ? id : most));
  const served = view.workOf(storeId);
  const total = workOfGroups(view, groups);
  // Some store must serve the hottest shard.
  const hottest = Math.max(...config.shards.map((_, shard) => view.weightOf(shard)?.work ?? 0));
  if (served < Math.max(HOT_WORK, TOLERANCE * Math.max(total / leaders, hottest))) return;
  addProblem({
    severity: 'advice',
    what: `store ${storeId} serves more than its share`,
    evidence: `it serves ${formatCount(Math.round(served))} of the cluster's ${formatCount(Math.round(total))} operations per second, where every 4 KiB count as one more`,
    ...remedyFor(storeId, view, groups),
  });
}

function remedyFor(storeId: string, view: ClusterView, groups: readonly GroupStatus[]): Remedy {
  const led = view.workLedBy(storeId);
  // Shards are balanced only within a pool, so a store that serves its share of one cannot be relieved.
  for (const { regions, gids } of poolsOf(view.config)) {
    const pool = groups.filter(({ gid }) => gids.includes(gid));
    if (!pool.some(({ gid }) => led.has(gid))) continue;
    if (view.workOf(storeId) >= (TOLERANCE * workOfGroups(view, pool)) / possibleLeaders(pool)) continue;
    const keys = regions
      ? `prefixes that are placed in ${formatList(regions)}`
      : 'keys without a placement rule';
    const next = `the ${keys} need more groups or stores: see docs/operations/placement.md#pools`;
    return { next, command: '' };
  }
  if (led.size > Math.ceil(groups.length / possibleLeaders(groups))) {
    const next = `it leads ${led.size} of ${groups.length} data groups: spread the leaders`;
    return { next, command: 'flotilla scale --plan' };
  }
  const conflict = conflictOf('automatic-moves', view);
  if (conflict === 'balancing-off') {
    const next = 'turn automatic rebalancing on, or run flotilla rebalance once';
    return { next, command: 'flotilla policy --auto on' };
  }
  const wait = conflict
    ? `because ${conflictText(conflict)}`
    : 'for up to 15 minutes unless the store is saturated';
  return {
    next: `automatic rebalancing waits ${wait}; you can rebalance now`,
    command: 'flotilla rebalance --plan',
  };
}

/** The number of stores that can lead these groups at the same time. */
function possibleLeaders(groups: readonly GroupStatus[]): number {
  const voters = new Set(groups.flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId)));
  return Math.min(groups.length, voters.size);
}

function workOfGroups(view: ClusterView, groups: readonly GroupStatus[]): number {
  const work = new Map([...view.reports.keys()].flatMap((storeId) => [...view.workLedBy(storeId)]));
  return groups.reduce((sum, { gid }) => sum + (work.get(gid) ?? 0), 0);
}
