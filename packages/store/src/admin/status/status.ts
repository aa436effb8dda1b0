import type { StoreId } from '@flotilla/base';
import {
  type ClusterConfig,
  type GroupRecord,
  type GroupStatus,
  HOT_SHARDS_MAX,
  type HotShard,
  highestLoads,
  incomingReplica,
  MovePhase,
  type MoveStatus,
  namedReplicas,
  type ReplicaPlace,
  type ReplicaStatus,
  type StatusPage,
  type StoreRecord,
  type StoreStatus,
} from '@flotilla/wire';
import { upperHalf } from '@flotilla/wire/internal/shard-map';
import type { ProvenStores } from '../../evidence/proven-stores.ts';
import { groupsByStore } from '../findings/by-store.ts';
import type { StartOptions } from '../findings/context.ts';
import { findProblems } from '../findings/problems.ts';
import { shardReports } from '../moves/move-plan.ts';
import { summarizeHealth } from './health-summary.ts';
import type { ReplicaReport, StoreReport } from './report.ts';
import { reportedStandby } from './standby.ts';
import { faultTolerance } from './tolerance.ts';
import { unsplitShards } from './unsplit.ts';
import { appliesTooSlowly, CutLinks, hasUnknownLag, lacksEntries } from './voter-facts.ts';

/** Groups and stores per page. Keeps the worst-case page below the control codec's element limit. */
const ITEMS_PER_PAGE = 25;
const ITEMS_PER_PAGE_WITH_LEARNERS = 12;
const ITEMS_PER_PAGE_WITH_CUTS = 8;
/** Per group. */
const SHARDS_SHOWN_MAX = 30;
const MOVES_SHOWN_MAX = 100;
const PROBLEMS_SHOWN_MAX = 50;

export interface StatusSurvey extends StartOptions {
  readonly clusterId: string;
  readonly config: ClusterConfig;
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  /** The members with an unknown lag that caught up just after the survey. */
  readonly caughtUp?: ReadonlySet<ReplicaReport>;
  readonly proven?: ProvenStores;
  /** The store that collected the reports. */
  readonly observer?: StoreId;
  readonly isDev?: boolean | undefined;
}

export type WholeStatus = Omit<StatusPage, 'next'>;

/** Builds the cluster status by comparing the stores' reports with the config. */
export function wholeStatus({
  clusterId,
  config,
  reports,
  caughtUp = new Set(),
  proven,
  observer,
  isDev,
  ...start
}: StatusSurvey): WholeStatus {
  const records = config.number === 0 ? [] : [config.controller, ...config.groups];
  const owned = Map.groupBy(config.shards.keys(), (shard) => config.shards[shard]?.owner);
  // Owner 0 means no group.
  owned.delete(0);
  const cuts = new CutLinks(reports);
  const groups = records.map((record) =>
    groupStatus(record, owned.get(record.gid) ?? [], config, reports, cuts, caughtUp),
  );
  const held = groupsByStore(groups);
  const stores = config.stores.map((store) =>
    storeStatus(store, held.get(store.storeId) ?? [], reports.get(store.storeId)),
  );
  const problems = findProblems(config, groups, reports, { ...start, clusterId, isDev }, proven?.(config));
  const standby = reportedStandby(config, groups, reports);
  const unsplit = unsplitShards(reports);
  const split = config.extensions?.split;
  return {
    ...summarizeHealth({ config, groups, stores, problems, observer, standby }),
    clusterId,
    configNumber: config.number,
    shardCount: config.shards.length,
    ...(isDev === true && { isDev }),
    ...doublingProgress(config, reports),
    ...(config.origins && { layout: 'range' }),
    ...(split && { split: { shard: split.shard, cancelling: split.cancelling } }),
    tolerance: faultTolerance(groups, stores),
    ...lastRestorePoint(reports),
    ...(standby && { standby }),
    problems: problems.slice(0, PROBLEMS_SHOWN_MAX),
    stores,
    groups: groups.map(shown),
    moves: moves(config).slice(0, MOVES_SHOWN_MAX),
    hottest: hottest(groups, reports),
    ...(unsplit.length > 0 && { unsplit }),
    ...userLoads(reports),
  };
}

/** Returns one page of the status. Stores and groups are paginated; the other lists are on the first page. */
export function statusPage(whole: WholeStatus, after: string): StatusPage {
  const begin = after === '' ? 0 : Number(after);
  const end = begin + itemsPerPage(whole.groups);
  const rest = begin === 0 ? {} : { problems: [], moves: [], hottest: [] };
  return {
    ...whole,
    ...rest,
    stores: whole.stores.slice(begin, end),
    groups: whole.groups.slice(begin, end),
    next: end < Math.max(whole.groups.length, whole.stores.length) ? String(end) : '',
  };
}

function itemsPerPage(groups: readonly GroupStatus[]): number {
  if (groups.some(({ replicas }) => replicas.some(({ cutFrom }) => cutFrom !== undefined)))
    return ITEMS_PER_PAGE_WITH_CUTS;
  return groups.some(({ learners }) => learners !== undefined)
    ? ITEMS_PER_PAGE_WITH_LEARNERS
    : ITEMS_PER_PAGE;
}

function doublingProgress(
  { shards, extensions }: ClusterConfig,
  reports: ReadonlyMap<StoreId, StoreReport>,
): Pick<StatusPage, 'splitShards'> {
  if (extensions?.doubling === undefined) return {};
  const pending = new Set(extensions.doubling.pending);
  const served = shardReports(reports);
  const split = shards.filter(
    ({ owner }, shard) => !pending.has(owner) || served.has(upperHalf(shard, shards.length)),
  );
  return { splitShards: split.length };
}

/** The archiver tells a group the time of a point only after it has stored the whole point. */
function lastRestorePoint(
  reports: ReadonlyMap<StoreId, StoreReport>,
): Pick<StatusPage, 'lastRestorePointMs'> {
  const times = [...reports.values()].flatMap(({ lastPointMs }) => lastPointMs ?? []);
  return times.length === 0 ? {} : { lastRestorePointMs: Math.max(...times) };
}

function shown(group: GroupStatus): GroupStatus {
  const { shardsNotServing } = group;
  return shardsNotServing.length <= SHARDS_SHOWN_MAX
    ? group
    : { ...group, shardsNotServing: shardsNotServing.slice(0, SHARDS_SHOWN_MAX) };
}

function reportOn(record: GroupRecord, raftId: number, reports: ReadonlyMap<StoreId, StoreReport>) {
  const place = namedReplicas(record).find((replica) => replica.raftId === raftId);
  const report = place === undefined ? undefined : reports.get(place.storeId);
  const { gid, incarnation } = record;
  return report?.replicas.find(
    (each) => each.gid === gid && each.incarnation === incarnation && each.raftId === raftId,
  );
}

function incoming({ change }: GroupRecord): readonly ReplicaPlace[] {
  const place = incomingReplica(change);
  return place === undefined ? [] : [place];
}

function groupStatus(
  record: GroupRecord,
  owned: readonly number[],
  config: ClusterConfig,
  reports: ReadonlyMap<StoreId, StoreReport>,
  cuts: CutLinks,
  caughtUp: ReadonlySet<ReplicaReport>,
): GroupStatus {
  let leader: ReplicaReport | undefined;
  let leaderStore: StoreReport | undefined;
  // The new replica may lead before the config names it among the members.
  for (const { raftId, storeId } of [...record.replicas, ...incoming(record)]) {
    const report = reportOn(record, raftId, reports);
    if (report?.role !== 'leader' || report.term <= (leader?.term ?? -1)) continue;
    leader = report;
    leaderStore = reports.get(storeId);
  }
  const statusOf = ({ raftId, storeId }: ReplicaPlace): ReplicaStatus => {
    const report = reportOn(record, raftId, reports);
    // A replica that claims leadership in an older term has been deposed.
    const role = report?.role === 'leader' && report !== leader ? 'follower' : (report?.role ?? 'unknown');
    const status = { raftId, storeId, role, match: leader?.matches.get(raftId) ?? 0 };
    const sent = leaderStore?.snapshots?.find((each) => each.gid === record.gid && each.raftId === raftId);
    const isBehind =
      leader !== undefined &&
      reports.has(storeId) &&
      (lacksEntries(raftId, leader, leaderStore?.lagging) ||
        (report !== undefined &&
          !caughtUp.has(report) &&
          hasUnknownLag(report, leader, leaderStore?.lagging)) ||
        (role === 'follower' && appliesTooSlowly(reports.get(storeId), report)));
    return {
      ...status,
      ...(sent && { snapshot: { bytes: sent.bytes, totalBytes: sent.totalBytes } }),
      ...(isBehind && { behind: true }),
    };
  };
  const voters = [...record.replicas, ...incoming(record)];
  const voterStatus = (place: ReplicaPlace): ReplicaStatus => {
    const cutFrom = cuts.among(place.storeId, voters);
    return cutFrom.length === 0 ? statusOf(place) : { ...statusOf(place), cutFrom };
  };
  const leaderId = leader?.raftId;
  const replicas = record.replicas.map(voterStatus);
  const [added] = incoming(record).map(voterStatus);
  const serving = new Set((leader?.serving ?? []).map(({ shard }) => shard));
  // A moving shard is briefly unserved during a normal cutover.
  const notServing = owned.filter(
    (shard) => config.shards[shard]?.intent === undefined && !serving.has(shard),
  );
  return {
    gid: record.gid,
    incarnation: record.incarnation,
    leader:
      [...replicas, ...(added === undefined ? [] : [added])].find((each) => each.raftId === leaderId)
        ?.storeId ?? '',
    term: leader?.term ?? 0,
    replicas,
    incoming: added,
    ...(record.learners === undefined ? {} : { learners: record.learners.map(statusOf) }),
    shards: owned.length,
    operations: (leader?.serving ?? []).reduce((sum, { rate }) => sum + (rate?.operations ?? 0), 0),
    bytes: leader?.serving.reduce((sum, { bytes }) => sum + bytes, 0),
    commitIndex: leader?.commitIndex ?? 0,
    appliedIndex: leader?.appliedIndex ?? 0,
    shardsNotServing: notServing,
  };
}

function storeStatus(
  { storeId, incarnation, address, zone, region, node }: StoreRecord,
  groups: readonly GroupStatus[],
  report: StoreReport | undefined,
): StoreStatus {
  const vitals = report?.vitals;
  return {
    storeId,
    incarnation,
    address,
    zone,
    region,
    node: vitals?.node ?? node,
    slowCopies: vitals?.slowCopies,
    up: report !== undefined,
    replicas: groups.filter(({ replicas, learners = [] }) =>
      [...replicas, ...learners].some((replica) => replica.storeId === storeId),
    ).length,
    leaders: groups.filter((group) => group.leader === storeId).length,
    version: vitals?.version ?? '',
    clockAheadMs: vitals?.aheadMs ?? 0,
    roundTripMs: Math.max(0, ...(vitals?.links ?? []).map(({ rttMs }) => rttMs)),
    syncMs: vitals?.syncMs ?? 0,
    writeMs: vitals?.writeMs ?? 0,
    readMs: vitals?.readMs ?? 0,
    diskFreeBytes: vitals?.diskFreeBytes ?? 0,
    diskTotalBytes: vitals?.diskTotalBytes ?? 0,
  };
}

function userLoads(reports: ReadonlyMap<StoreId, StoreReport>): Pick<StatusPage, 'users'> {
  const users = highestLoads([...reports.values()].flatMap((report) => report.users ?? []));
  return users.length === 0 ? {} : { users };
}

/** Returns the busiest shards, excluding idle ones. */
function hottest(groups: readonly GroupStatus[], reports: ReadonlyMap<StoreId, StoreReport>): HotShard[] {
  const found: (HotShard & { readonly work: number })[] = [];
  for (const { gid, leader } of groups) {
    const replica = reports.get(leader)?.replicas.find((each) => each.gid === gid);
    for (const { shard, bytes, rate } of replica?.serving ?? []) {
      if (rate === undefined || rate.operations === 0) continue;
      const { work, operations, cpuMs } = rate;
      found.push({ shard, gid, work, operations, cpuMs, bytes });
    }
  }
  return found
    .sort((left, right) => right.work - left.work)
    .slice(0, HOT_SHARDS_MAX)
    .map(({ work: _, ...shard }) => shard);
}

function moves(config: ClusterConfig): MoveStatus[] {
  return config.shards.flatMap(({ owner, intent }, shard) =>
    intent === undefined
      ? []
      : [
          {
            moveId: intent.moveId,
            shard,
            source: owner,
            target: intent.target,
            phase: intent.phase === MovePhase.moving ? ('moving' as const) : ('cancelling' as const),
            paused: intent.paused,
          },
        ],
  );
}
