import type { StoreId } from '@flotilla/base';
import { type FindingContext, formatGroup, formatGroups, startCommand } from './context.ts';

/** Finds read replicas that are unreachable or behind. Neither affects writes. */
export function findInLearners(context: FindingContext): void {
  const gidsOn = new Map<StoreId, number[]>();
  for (const { gid, learners = [] } of context.groups) {
    for (const { storeId } of learners) gidsOn.set(storeId, [...(gidsOn.get(storeId) ?? []), gid]);
  }
  for (const [storeId, gids] of gidsOn) {
    if (context.reports.has(storeId)) lagging(context, storeId, gids);
    else unreachable(context, storeId, gids);
  }
}

function unreachable(context: FindingContext, storeId: StoreId, gids: readonly number[]): void {
  context.addProblem({
    severity: 'warning',
    what: `the read replicas on ${storeId} are unreachable`,
    evidence: `it holds read replicas of ${formatGroups(gids)}; writes do not depend on them`,
    next: 'check the network to its site or restart it; drain it if it will not return',
    command: startCommand(context, storeId),
  });
}

/** Reports the lagging read replicas of a store. Stopped replicas are reported with those of voters. */
function lagging({ reports, addProblem }: FindingContext, storeId: StoreId, gids: readonly number[]): void {
  const facts = gids.flatMap((gid) => {
    const replica = reports.get(storeId)?.replicas.find((each) => each.gid === gid);
    if (replica === undefined) return [`${formatGroup(gid)} has no replica there yet`];
    return replica.broken !== '' || replica.stuck === ''
      ? []
      : [`${formatGroup(gid)} has been ${replica.stuck}`];
  });
  if (facts.length === 0) return;
  addProblem({
    severity: 'warning',
    what: `the read replicas on ${storeId} are behind`,
    evidence: facts.join('; '),
    next: 'reads go to other replicas meanwhile; if this persists, check its disk and the bandwidth to its site',
    command: 'flotilla status',
  });
}
