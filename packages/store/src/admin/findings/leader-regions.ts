import { formatList, type PlacementScope, shell } from '@flotilla/base';
import { isUsable, type KnownStore } from '@flotilla/base/internal/store-choice';
import type { GroupStatus } from '@flotilla/wire';
import { type FindingContext, formatGroups } from './context.ts';

/** Finds groups that are not led from their leader region. The groups of one policy share a finding. */
export function findInLeaderRegions(
  context: FindingContext,
  stores: readonly KnownStore[],
  voters: ReadonlyMap<number, readonly KnownStore[]>,
): void {
  const policies = context.config.extensions?.placements ?? {};
  const led = context.groups.filter(({ leader }) => leader !== '');
  for (const [scope, groups] of Map.groupBy(
    led,
    ({ gid }): PlacementScope => (gid in policies ? gid : 'default'),
  )) {
    const region = policies[scope]?.leaderRegion;
    if (region === undefined) continue;
    const inside = ({ gid }: GroupStatus): KnownStore[] =>
      voters.get(gid)?.filter((store) => store.region === region) ?? [];
    const absent = groups.filter((group) => inside(group).length === 0 && group.incoming === undefined);
    missingVoters(context, scope, region, absent, stores);
    misplacedLeaders(context, region, groups, inside);
  }
}

function missingVoters(
  { addProblem }: FindingContext,
  scope: PlacementScope,
  region: string,
  groups: readonly GroupStatus[],
  stores: readonly KnownStore[],
): void {
  const [first] = groups;
  if (first === undefined) return;
  const isAvailable = stores.some((store) => store.region === region && isUsable(store));
  const advised = isAvailable ? region : stores.find(({ storeId }) => storeId === first.leader)?.region;
  addProblem({
    severity: 'advice',
    what: `the leader region ${region} has no replica of ${formatGroups(groups.map(({ gid }) => gid))}`,
    evidence: isAvailable ? '' : 'no store there can receive one',
    next: isAvailable
      ? 'set the policy again, which moves replicas there'
      : 'start a store there or end its drain, or choose another leader region',
    command: advised ? leaderRegionCommand(scope, advised) : '',
  });
}

function leaderRegionCommand(scope: PlacementScope, region: string): string {
  return scope === 'default'
    ? shell`flotilla placement --leader-region ${region}`
    : shell`flotilla placement ${scope} --leader-region ${region}`;
}

function misplacedLeaders(
  { addProblem }: FindingContext,
  region: string,
  groups: readonly GroupStatus[],
  votersInside: (group: GroupStatus) => readonly KnownStore[],
): void {
  const transfers = groups.flatMap((group) => {
    const { gid, leader } = group;
    const inside = votersInside(group);
    const to = inside.find(isUsable)?.storeId;
    return to === undefined || inside.some(({ storeId }) => storeId === leader) ? [] : { gid, leader, to };
  });
  const [first] = transfers;
  if (first === undefined) return;
  const subject = `${formatGroups(transfers.map(({ gid }) => gid))} ${transfers.length === 1 ? 'is' : 'are'}`;
  addProblem({
    severity: 'advice',
    what: `${subject} led from outside the leader region, ${region}`,
    evidence: `the leadership is with ${formatList([...new Set(transfers.map(({ leader }) => leader))])}`,
    next: 'wait until the replicas there have caught up and take over, or transfer each leadership now',
    command: shell`flotilla transfer-leader ${first.gid} ${first.to}`,
  });
}
