import {
  formatList,
  type GroupName,
  must,
  type StoreId,
  sameGroup,
  UsageError,
  utf8Encode,
  Xxh64,
} from '@flotilla/base';
import { prefixViolations, ruleText, violationText } from '@flotilla/controller/internal/prefix-check';
import type { ForcedReplica } from '@flotilla/host';
import { ShardState } from '@flotilla/kv';
import {
  type ClusterConfig,
  clusterFormat,
  extendedBy,
  type GroupRecord,
  readConfig,
  recoveredClusterId,
  recoveryCount,
  type StoreRecord,
  withLearners,
  withPublicKey,
} from '@flotilla/wire';
import { RECOVERY_AUTHOR, RECOVERY_CAUSE } from '@flotilla/wire/internal/redundancy';
import { checkStaysClosed } from './closed-shards.ts';
import { highest } from './copies.ts';
import { afterDoublings, pairHalves, reopenDoubling } from './plan-doubling.ts';
import { planShards, type ShardPlan, servesAsPlanned } from './plan-shards.ts';
import { afterSplits } from './plan-splits.ts';
import type { ReplicaContent, SurvivorReport } from './report.ts';
import { type GroupRemains, remainsOf, replicaOn } from './survivors.ts';

/** Decides how a cluster continues on its surviving stores (docs/internals/consensus.md#recovery). A pure function of their reports. */

/** More revisions than a shard can have taken without any survivor seeing them. */
const REVISION_GAP = 2 ** 40;
/** More generations than a replica can have used for snapshots that it never installed. */
const GENERATION_GAP = 1_000_000;

export interface GroupPlan {
  readonly group: GroupName;
  /** How many of its former members can vote, out of `members`. */
  readonly survivors: number;
  readonly members: number;
  readonly hasQuorum: boolean;
  /** Log time of the last surviving entry; 0 if unknown. */
  readonly lastStamp: number;
  readonly intents: number;
  /** The stores of its replicas after the recovery. */
  readonly stores: readonly StoreId[];
  /** Undefined for a group that continues as it is. */
  readonly rebuild: Rebuild | undefined;
  readonly damaged: readonly { readonly storeId: StoreId; readonly why: string }[];
}

/** The replica that is rewritten. The other voters start empty and receive its snapshot. */
export interface Rebuild extends ForcedReplica {
  readonly storeId: StoreId;
  /** No intact replica is left. */
  readonly isEmpty: boolean;
}

export interface RecoveryPlan {
  /** False if every group has a quorum among the survivors. */
  readonly isNeeded: boolean;
  readonly formerClusterId: string;
  readonly clusterId: string;
  readonly survivors: readonly StoreId[];
  /** The other stores in the former config. */
  readonly excluded: readonly StoreRecord[];
  /** The controller comes first. */
  readonly groups: readonly GroupPlan[];
  readonly shards: readonly ShardPlan[];
  readonly endedMoves: number;
  /** The revision from which the shards of rebuilt groups continue. */
  readonly revisionFloor: number;
  readonly config: ClusterConfig;
  /** Present if the recovery itself ends all open transactions. It commits these attempts, and aborts the others. */
  readonly committed?: readonly string[];
  /** Describes each placed prefix that the recovery leaves outside its regions. */
  readonly placementViolations?: readonly string[];
}

export function planRecovery(given: readonly SurvivorReport[]): RecoveryPlan {
  const reports = [...given].sort((left, right) => (left.storeId < right.storeId ? -1 : 1));
  const formerClusterId = commonClusterId(reports);
  const newest = newestConfig(reports);
  const align = newest.origins === undefined ? afterDoublings : afterSplits;
  const { former, remains, committed } = align(
    newest,
    [newest.controller, ...newest.groups].map((record) => remainsOf(record, reports)),
  );
  const shards = pairHalves(planShards(former, remains), remains);
  const isNeeded = remains.some(({ hasQuorum }) => !hasQuorum);
  if (isNeeded) checkStaysClosed(former, shards, remains);
  const outcomes = remains.map((group) => {
    // The controller's state always changes, because it holds the config.
    const isKept = group.record.gid !== 0 && group.isSettled && servesAsPlanned(group, shards);
    return isKept ? { record: group.record, rebuild: undefined } : rebuilt(group, reports);
  });
  const records = outcomes.map((outcome) => ({ ...withSurvivingLearners(outcome, reports), leaving: false }));
  const clusterId = recoveredClusterId(
    formerClusterId,
    new Xxh64().hash(utf8Encode(JSON.stringify(reports))),
  );
  const isSurvivor = ({ storeId, incarnation }: StoreRecord): boolean =>
    reports.some((report) => report.storeId === storeId && report.incarnation === incarnation);
  const groups = remains.map((group, at) =>
    describe(group, must(outcomes[at], 'an outcome per group'), reports),
  );
  const config = reopenDoubling(recoveredConfig(former, records, shards, reports, groups), shards);
  return {
    isNeeded,
    formerClusterId,
    clusterId,
    survivors: reports.map(({ storeId }) => storeId),
    excluded: former.stores.filter((store) => !isSurvivor(store)),
    groups,
    shards,
    endedMoves: newest.shards.filter(({ intent }) => intent !== undefined).length,
    revisionFloor: revisionFloor(reports, formerClusterId),
    config,
    ...(committed && { committed }),
    placementViolations: prefixViolations(config).map(
      (each) => `${ruleText(each)}, but ${violationText(each)}`,
    ),
  };
}

function commonClusterId(reports: readonly SurvivorReport[]): string {
  const first = must(reports[0], 'there is a survivor');
  for (const [at, { storeId, clusterId }] of reports.entries()) {
    if (clusterId !== first.clusterId) {
      throw new UsageError(
        `store ${first.storeId} belongs to cluster ${first.clusterId}, but ${storeId} to ${clusterId}: name only the survivors of one cluster`,
      );
    }
    if (storeId === reports[at - 1]?.storeId) {
      throw new UsageError(
        `store ${storeId} is named twice: use only the data directory that it ran on last`,
      );
    }
  }
  return first.clusterId;
}

function decodeConfig(text: string | undefined): ClusterConfig[] {
  return text === undefined || text === '' ? [] : [readConfig(Uint8Array.fromHex(text))];
}

/**
 * Returns the newest config of the survivors that can be trusted. Saved configs are committed, but may be old. The
 * controller's log may be newer, but its end may never have been committed, so it is not believed if it omits a
 * group that serves shards.
 */
function newestConfig(reports: readonly SurvivorReport[]): ClusterConfig {
  const saved = highest(
    reports.flatMap(({ config }) => decodeConfig(config)),
    ({ number }) => [number],
  );
  const controllers = reports.flatMap(({ replicas }) =>
    replicas.flatMap(({ group, content }) => (group.gid === 0 && content !== undefined ? [content] : [])),
  );
  const [logged] = decodeConfig(
    highest(controllers, ({ lastTerm, lastIndex }) => [lastTerm, lastIndex])?.config,
  );
  const isOmitted = (record: GroupRecord): boolean =>
    logged?.groups.some((other) => sameGroup(other, record)) === false &&
    remainsOf(record, reports).best?.content.shards.some(({ state }) => state === ShardState.serving) ===
      true;
  const isLoggedNewer =
    (logged?.number ?? 0) > (saved?.number ?? 0) && saved?.groups.some(isOmitted) !== true;
  const config = isLoggedNewer ? logged : saved;
  if (config !== undefined) return config;
  const names = formatList(reports.map(({ storeId }) => storeId));
  throw new UsageError(`no cluster config was found on ${names}: name another survivor, or restore a backup`);
}

/**
 * Plans the rebuild of a group from its best replica. All voters get new Raft IDs, so their stores delete the former
 * replicas, whose logs may differ from the chosen one.
 */
function rebuilt({ record, best, voters }: GroupRemains, reports: readonly SurvivorReport[]): GroupOutcome {
  const holders = reports.filter((store) => voters.some(({ storeId }) => storeId === store.storeId));
  const source =
    best?.store ?? holders[0] ?? must(reports[record.gid % reports.length], 'there is a survivor');
  const usedIds = reports.flatMap((store) => {
    const replica = replicaOn(store, record);
    return [replica?.raftId ?? 0, ...(replica?.content?.members ?? []).map(({ raftId }) => raftId)];
  });
  const raftId = Math.max(record.nextRaftId - 1, ...usedIds) + 1;
  const replicas = [source, ...holders.filter((store) => store !== source)].map((store, at) => ({
    raftId: raftId + at,
    storeId: store.storeId,
    storeIncarnation: store.incarnation,
  }));
  const isEmpty = best === undefined;
  return {
    record: { ...record, replicas, nextRaftId: raftId + replicas.length, change: undefined },
    rebuild: {
      group: { gid: record.gid, incarnation: record.incarnation },
      storeId: source.storeId,
      isEmpty,
      raftId,
      generation: (replicaOn(source, record)?.generation ?? 0) + (isEmpty ? GENERATION_GAP : 0),
      index: (best?.content.lastIndex ?? 0) + 1,
      term: (best?.content.lastTerm ?? 0) + 1,
      voters: replicas,
    },
  };
}

/** The read replicas of a rebuilt group start again under new Raft IDs, except one that has become a voter. */
function withSurvivingLearners(
  { record, rebuild }: GroupOutcome,
  reports: readonly SurvivorReport[],
): GroupRecord {
  const surviving = (record.learners ?? []).filter((place) =>
    reports.some(
      ({ storeId, incarnation }) => storeId === place.storeId && incarnation === place.storeIncarnation,
    ),
  );
  if (rebuild === undefined) return withLearners(record, surviving);
  const learners = surviving
    .filter(({ storeId }) => storeId !== rebuild.storeId)
    .map((place, at) => ({ ...place, raftId: record.nextRaftId + at }));
  return withLearners({ ...record, nextRaftId: record.nextRaftId + learners.length }, learners);
}

interface GroupOutcome {
  readonly record: GroupRecord;
  readonly rebuild: Rebuild | undefined;
}

function describe(
  remains: GroupRemains,
  outcome: GroupOutcome,
  reports: readonly SurvivorReport[],
): GroupPlan {
  const { record, best, voters, hasQuorum } = remains;
  return {
    group: { gid: record.gid, incarnation: record.incarnation },
    survivors: voters.length,
    members: record.replicas.length,
    hasQuorum,
    lastStamp: best?.content.lastStamp ?? 0,
    intents: best?.content.intents ?? 0,
    stores: outcome.record.replicas.map(({ storeId }) => storeId),
    rebuild: outcome.rebuild,
    damaged: reports.flatMap((store) => {
      const why = replicaOn(store, record)?.damage;
      return why === undefined ? [] : [{ storeId: store.storeId, why }];
    }),
  };
}

function contentsOf(reports: readonly SurvivorReport[]): ReplicaContent[] {
  return reports.flatMap(({ replicas }) => replicas.flatMap(({ content }) => content ?? []));
}

function maxOf(numbers: readonly number[]): number {
  return numbers.reduce((most, number) => Math.max(most, number), 0);
}

/**
 * Returns the revision above which the recovered shards continue. Versions and fencing tokens are revisions. The
 * clock, in microseconds, covers shards of which nothing is left. Each earlier recovery may have added one gap to
 * it.
 */
function revisionFloor(reports: readonly SurvivorReport[], clusterId: string): number {
  const seen = maxOf(contentsOf(reports).flatMap(({ shards }) => shards.map(({ revision }) => revision)));
  const clock = Math.floor(maxOf(reports.map(({ atMs }) => atMs))) * 1_000;
  return Math.max(seen + REVISION_GAP, clock + recoveryCount(clusterId) * REVISION_GAP);
}

/** Moves and membership changes are named by config numbers, and a group may have seen a config that is lost. */
function nextConfigNumber(former: ClusterConfig, reports: readonly SurvivorReport[]): number {
  const named = contentsOf(reports).flatMap(({ settledChange, shards, config }) => [
    settledChange,
    ...shards.map(({ lastMoveId }) => lastMoveId),
    ...decodeConfig(config).map(({ number }) => number),
  ]);
  const incarnations = reports.flatMap(({ replicas }) => replicas.map(({ group }) => group.incarnation));
  return maxOf([former.number, ...named, ...incarnations]) + 1;
}

/** Omits the extensions that describe operations in progress. */
function recoveredConfig(
  { extensions, ...former }: ClusterConfig,
  records: readonly GroupRecord[],
  shards: readonly ShardPlan[],
  reports: readonly SurvivorReport[],
  plans: readonly GroupPlan[],
): ClusterConfig {
  const atMs = Math.floor(maxOf([former.atMs, ...reports.map(({ atMs }) => atMs)]));
  // A group with a quorum also counts, because its disks may be older copies.
  const keptUntil = plans
    .filter(({ group }) => group.gid !== 0)
    .reduce((time, { lastStamp, rebuild }) => Math.min(time, rebuild?.isEmpty ? 0 : lastStamp), atMs);
  const [controller = former.controller, ...groups] = records;
  const inUse = new Set(records.flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId)));
  const survivors = reports.map(({ storeId, incarnation }): StoreRecord => {
    const known = former.stores.find((store) => store.storeId === storeId);
    if (known?.incarnation === incarnation) return known;
    // The store registers its address when it starts.
    return withPublicKey({
      address: '',
      zone: '',
      draining: false,
      ...known,
      storeId,
      incarnation,
      addressVersion: 0,
    });
  });
  const lost = former.stores.filter(
    ({ storeId }) => inUse.has(storeId) && !reports.some((report) => report.storeId === storeId),
  );
  return {
    ...former,
    ...extendedBy({
      foundingShardCount: extensions?.foundingShardCount,
      standby: extensions?.standby,
      demotion: extensions?.demotion,
      lastBackup: extensions?.lastBackup,
      tiering: extensions?.tiering,
      tierClaim: extensions?.tierClaim,
      proofs: extensions?.proofs,
      evidenceEpoch: extensions?.evidenceEpoch,
      auth: extensions?.auth,
      placements: extensions?.placements,
      prefixPlacements: extensions?.prefixPlacements,
    }),
    number: nextConfigNumber(former, reports),
    // oxlint-disable-next-line no-restricted-globals -- It only formats a given time.
    cause: RECOVERY_CAUSE + new Date(keptUntil).toISOString(),
    author: RECOVERY_AUTHOR,
    atMs,
    format: maxOf([clusterFormat(former), ...contentsOf(reports).map(({ format }) => format)]),
    shards: shards.map(({ owner, epoch, shard }) => {
      const before = former.shards[shard];
      return { owner, epoch, intent: undefined, pinned: before?.owner === owner && before.pinned };
    }),
    controller,
    groups,
    stores: [...survivors, ...lost].sort((left, right) => (left.storeId < right.storeId ? -1 : 1)),
  };
}
