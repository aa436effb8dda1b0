import { formatList, plural, type StoreId } from '@flotilla/base';
import type { GroupStatus, ReplicaStatus, StatusProblem } from '@flotilla/wire';
import { type VoterObstacle, voterObstacles } from '@flotilla/wire/internal/voters';
import { isNeeded } from '../status/tolerance.ts';
import { freeBytesIn } from '../status/voter-facts.ts';
import { type FindingContext, formatGroup, formatGroups } from './context.ts';
import { storesWithLostData } from './quorum.ts';

export const CANNOT_TAKE_OVER = 'cannot-take-over';

interface Excluded {
  readonly group: GroupStatus;
  readonly voter: ReplicaStatus;
  readonly reason: Exclude<VoterObstacle, 'space'>;
}

/** Names the voters that the fault tolerance does not count, with one finding for each store and reason. */
export function findInVoters(context: FindingContext): void {
  const excluded = context.groups
    .filter((group) => isNeeded(group) && group.leader !== '')
    .flatMap((group) => excludedVoters(group, context));
  for (const found of Map.groupBy(excluded, ({ voter, reason }) => `${reason} ${voter.storeId}`).values()) {
    const [first] = found;
    if (first === undefined) continue;
    context.addProblem({ ...describe[first.reason](first, found, context), code: CANNOT_TAKE_OVER });
  }
}

function excludedVoters(group: GroupStatus, context: FindingContext): Excluded[] {
  return [...voterObstacles(group.replicas, freeBytesIn(context.reports))].flatMap(([voter, obstacle]) => {
    if (obstacle === 'space' || hasOwnFinding(group, voter.storeId, context)) return [];
    // A voter that is cut from its leader also falls behind, so the cause is named.
    if (obstacle === 'cut-off' || voter.cutFrom?.includes(group.leader))
      return { group, voter, reason: 'cut-off' };
    return { group, voter, reason: voter.behind ? 'behind' : obstacle };
  });
}

/** Whether the store is down, has a large backlog, or has a stopped or lost replica. A lack of space has its own finding too. */
function hasOwnFinding({ gid }: GroupStatus, storeId: StoreId, context: FindingContext): boolean {
  const { config, reports } = context;
  const report = reports.get(storeId);
  if (report === undefined || report.hasBacklog) return true;
  if (report.replicas.some((replica) => replica.gid === gid && replica.broken !== '')) return true;
  const record = config.groups.find((group) => group.gid === gid) ?? config.controller;
  return storesWithLostData(record, context).includes(storeId);
}

const groupsOf = (found: readonly Excluded[]): string => formatGroups(found.map(({ group }) => group.gid));

type Describe = (first: Excluded, found: readonly Excluded[], context: FindingContext) => StatusProblem;

const describe: Readonly<Record<Excluded['reason'], Describe>> = {
  behind: (first, found, context) => ({
    severity: 'warning',
    what: `store ${first.voter.storeId} cannot take over, because it is behind`,
    evidence: `this affects ${groupsOf(found)}; in ${formatGroup(first.group.gid)}, ${lagText(first, context)}`,
    next: `stop no other store until it has caught up; if this persists, reduce the write rate, or check the network, disk and CPU of ${first.voter.storeId}`,
    command: 'flotilla top',
  }),
  'cut-off': ({ voter: { storeId } }, found) => {
    const peers = formatList([...new Set(found.flatMap(({ voter }) => voter.cutFrom ?? []))].sort());
    return {
      severity: 'warning',
      what: `store ${storeId} cannot take over, because it is not connected to ${peers}`,
      evidence: `this affects ${groupsOf(found)}, whose voters must all reach each other`,
      next: `stop no other store; check routes and firewalls between ${storeId} and ${peers}, in both directions`,
      command: '',
    };
  },
  // Every new replica causes this briefly. If it lasts, the voter is also behind.
  absent: ({ voter: { storeId } }, found) => ({
    severity: 'advice',
    what: `store ${storeId} cannot take over, because its replica does not vote yet`,
    evidence: `this affects ${groupsOf(found)}`,
    next: 'a new replica needs a moment: check again before you stop another store',
    command: 'flotilla status',
  }),
};

function lagText({ group, voter }: Excluded, { reports }: FindingContext): string {
  if (voter.snapshot !== undefined) return 'it is receiving a snapshot';
  const stuck = reports.get(voter.storeId)?.replicas.find(({ gid }) => gid === group.gid)?.stuck;
  if (stuck) return `it is ${stuck}`;
  if (voter.match === 0) return `it has acknowledged no entry to the leader on ${group.leader}`;
  const missing = plural(group.commitIndex - voter.match, 'committed entry', 'committed entries');
  return `it lacks ${missing}, and does not keep up with the leader on ${group.leader}`;
}
