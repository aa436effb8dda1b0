import { type StoreId, shell } from '@flotilla/base';
import { groupsByStore } from './by-store.ts';
import { type FindingContext, formatGroup, formatGroups, startCommand } from './context.ts';

/** Finds read replicas that are unreachable, behind or missing. None of this affects writes. */
export function findInLearners(context: FindingContext, inDownRegions: ReadonlySet<StoreId>): void {
  const gidsOn = new Map<StoreId, number[]>();
  for (const { gid, learners = [] } of context.groups) {
    for (const { storeId } of learners) gidsOn.set(storeId, [...(gidsOn.get(storeId) ?? []), gid]);
  }
  for (const [storeId, gids] of gidsOn) {
    if (context.reports.has(storeId)) lagging(context, storeId, gids);
    else if (!inDownRegions.has(storeId)) unreachable(context, storeId, gids);
  }
  if (gidsOn.size > 0) incompleteSites(context);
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

/**
 * Reports the sites that have read replicas, but no copy of some groups. A site is a region, or a store without one.
 * A group that its own policy confines to some regions is presumably present or absent by choice.
 */
function incompleteSites({ config, groups, reports, addProblem }: FindingContext): void {
  const regionsOf = (gid: number): readonly string[] | undefined =>
    config.extensions?.placements?.[gid]?.regions;
  const readers = groupsByStore(groups, ({ gid, learners = [] }) =>
    regionsOf(gid) === undefined ? learners : [],
  );
  const held = groupsByStore(groups);
  const sites = Map.groupBy(config.stores, ({ storeId, region }) =>
    region ? `region ${region}` : `store ${storeId}`,
  );
  for (const [site, stores] of sites) {
    const reader = stores.find(
      ({ storeId, draining }) => !draining && readers.has(storeId) && reports.has(storeId),
    );
    if (reader === undefined) continue;
    const present = new Set(stores.flatMap(({ storeId }) => held.get(storeId) ?? []));
    const isAllowed = (gid: number): boolean => regionsOf(gid)?.includes(reader.region ?? '') ?? true;
    const missing = groups.filter((group) => group.shards > 0 && !present.has(group) && isAllowed(group.gid));
    const [first] = missing;
    if (first === undefined) continue;
    const learners = [...(first.learners ?? []), reader].map(({ storeId }) => storeId);
    addProblem({
      severity: 'advice',
      what: `${site} has no read replica of ${formatGroups(missing.map(({ gid }) => gid))}`,
      evidence: 'it has read replicas of other groups, so only some keys can be read there',
      next: 'add a read replica of each missing group',
      command: shell`flotilla replicas ${first.gid} --learners ${learners.join(',')}`,
    });
  }
}
