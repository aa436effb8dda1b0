import { GID_MAX, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  count,
  fields,
  finiteNumber,
  flag,
  list,
  oneOf,
  optional,
  storeId,
  text,
} from '../control-fields.ts';
import { limits } from '../limits.ts';

/** Cluster status: a summary, problems, stores, groups and moves. */

/** `critical`: something is unavailable now. `advice`: nothing has failed yet. */
export const severities = ['critical', 'warning', 'advice'] as const;
export type Severity = (typeof severities)[number];

/** A problem, the evidence for it, and the suggested fix. */
export type StatusProblem = {
  readonly severity: Severity;
  readonly what: string;
  /** Empty if `what` needs no evidence. */
  readonly evidence: string;
  /** The suggested action. */
  readonly next: string;
  /** A command for that action, with placeholders in capitals; empty if there is none. */
  readonly command: string;
};

export const clusterHealths = ['healthy', 'degraded', 'unavailable'] as const;
/** @useDeclaredType */
export type ClusterHealth = (typeof clusterHealths)[number];

export type StoreStatus = {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly address: string;
  readonly zone: string;
  readonly region?: string | undefined;
  /** The machine that the store runs on. Absent if it is not configured or the store did not respond. */
  readonly node?: string | undefined;
  /** The store responded, possibly through another store. Otherwise the fields below are empty or 0. */
  readonly up: boolean;
  readonly replicas: number;
  readonly leaders: number;
  readonly version: string;
  /** How far its clock is ahead of the median of all stores. */
  readonly clockAheadMs: number;
  /** The slowest round trip to another store; 0 where none was measured. */
  readonly roundTripMs: number;
  /** Recent log commit latency; 0 if there was no commit. */
  readonly syncMs: number;
  /** Recent p99 latency from a leader's append to the quorum commit; 0 if there was no write. */
  readonly writeMs: number;
  /** Recent p99 latency from the arrival of a read to its response; 0 if there was no read. */
  readonly readMs: number;
  readonly diskFreeBytes: number;
  readonly diskTotalBytes: number;
};

export type ReplicaRole = 'leader' | 'follower' | 'candidate' | 'learner' | 'unknown';

export type ReplicaStatus = {
  readonly raftId: number;
  readonly storeId: StoreId;
  readonly role: ReplicaRole;
  /** Highest index that the leader knows to be durable there; 0 when unknown. */
  readonly match: number;
};

export type GroupStatus = {
  /** 0 is the controller group. */
  readonly gid: number;
  readonly incarnation: number;
  /** Empty while no leader is known. */
  readonly leader: StoreId;
  readonly term: number;
  readonly replicas: readonly ReplicaStatus[];
  /** The new replica of a pending replacement. */
  readonly incoming?: ReplicaStatus | undefined;
  /** The read replicas. A new one has the role `learner` once it has copied the group's data. */
  readonly learners?: readonly ReplicaStatus[] | undefined;
  /** The number of shards that the latest config assigns to the group. */
  readonly shards: number;
  /** Recent reads and writes per second. */
  readonly operations: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Assigned shards that the group does not serve, excluding those moving to another group. */
  readonly shardsNotServing: readonly number[];
};

export type MoveStatus = {
  readonly moveId: number;
  readonly shard: number;
  /** 0: a first assignment. */
  readonly source: number;
  readonly target: number;
  readonly phase: 'moving' | 'cancelling';
  readonly paused: boolean;
};

/** One of the busiest shards. */
export type HotShard = {
  readonly shard: number;
  readonly gid: number;
  /** Recent reads and writes per second. */
  readonly operations: number;
  /** CPU time that the leader spends on it, in ms per second. */
  readonly cpuMs: number;
  readonly bytes: number;
};

export const HOT_SHARDS_MAX = 20;

/** One page of the status. The client requests the next with `after: next` and concatenates the lists. */
export type StatusPage = {
  readonly health: ClusterHealth;
  /** The state of the cluster in one sentence. */
  readonly headline: string;
  readonly clusterId: string;
  readonly configNumber: number;
  readonly shardCount: number;
  /** During a doubling, how many of the `shardCount` shards are known to have split. */
  readonly splitShards?: number | undefined;
  readonly problems: readonly StatusProblem[];
  readonly stores: readonly StoreStatus[];
  readonly groups: readonly GroupStatus[];
  readonly moves: readonly MoveStatus[];
  /** Sorted by descending operation rate. */
  readonly hottest: readonly HotShard[];
  /** Opaque cursor of the next page; empty on the last one. */
  readonly next: string;
};

function problem(value: ControlValue, where: string): StatusProblem {
  const found = fields(value, where);
  return {
    severity: oneOf(found.severity, `${where}.severity`, severities),
    what: text(found.what, `${where}.what`),
    evidence: text(found.evidence, `${where}.evidence`),
    next: text(found.next, `${where}.next`),
    command: text(found.command, `${where}.command`),
  };
}

function storeStatus(value: ControlValue, where: string): StoreStatus {
  const status = fields(value, where);
  return {
    storeId: storeId(status.storeId, `${where}.storeId`),
    incarnation: text(status.incarnation, `${where}.incarnation`),
    address: text(status.address, `${where}.address`),
    zone: text(status.zone, `${where}.zone`),
    region: optional(status.region, (each) => text(each, `${where}.region`)),
    node: optional(status.node, (each) => text(each, `${where}.node`)),
    up: flag(status.up, `${where}.up`),
    replicas: count(status.replicas, `${where}.replicas`),
    leaders: count(status.leaders, `${where}.leaders`),
    version: text(status.version, `${where}.version`, 64),
    clockAheadMs: finiteNumber(status.clockAheadMs, `${where}.clockAheadMs`),
    roundTripMs: finiteNumber(status.roundTripMs, `${where}.roundTripMs`),
    syncMs: finiteNumber(status.syncMs, `${where}.syncMs`),
    writeMs: finiteNumber(status.writeMs, `${where}.writeMs`),
    readMs: finiteNumber(status.readMs, `${where}.readMs`),
    diskFreeBytes: count(status.diskFreeBytes, `${where}.diskFreeBytes`),
    diskTotalBytes: count(status.diskTotalBytes, `${where}.diskTotalBytes`),
  };
}

const roles = ['leader', 'follower', 'candidate', 'learner', 'unknown'] as const;

function replicaStatus(value: ControlValue, where: string): ReplicaStatus {
  const status = fields(value, where);
  return {
    raftId: count(status.raftId, `${where}.raftId`),
    storeId: storeId(status.storeId, `${where}.storeId`),
    role: oneOf<ReplicaRole>(status.role, `${where}.role`, roles),
    match: count(status.match, `${where}.match`),
  };
}

function groupStatus(value: ControlValue, where: string): GroupStatus {
  const status = fields(value, where);
  const replicasMax = 4 * limits.replicasPerGroup;
  return {
    gid: count(status.gid, `${where}.gid`, GID_MAX),
    incarnation: count(status.incarnation, `${where}.incarnation`),
    leader: storeId(status.leader, `${where}.leader`),
    term: count(status.term, `${where}.term`),
    replicas: list(status.replicas, `${where}.replicas`, replicasMax, replicaStatus),
    incoming: optional(status.incoming, (each) => replicaStatus(each, `${where}.incoming`)),
    learners: optional(status.learners, (each) =>
      list(each, `${where}.learners`, replicasMax, replicaStatus),
    ),
    shards: count(status.shards, `${where}.shards`),
    operations: finiteNumber(status.operations, `${where}.operations`),
    commitIndex: count(status.commitIndex, `${where}.commitIndex`),
    appliedIndex: count(status.appliedIndex, `${where}.appliedIndex`),
    shardsNotServing: list(
      status.shardsNotServing,
      `${where}.shardsNotServing`,
      limits.shardCountMax,
      (value, where) => count(value, where),
    ),
  };
}

function moveStatus(value: ControlValue, where: string): MoveStatus {
  const status = fields(value, where);
  return {
    moveId: count(status.moveId, `${where}.moveId`),
    shard: count(status.shard, `${where}.shard`),
    source: count(status.source, `${where}.source`),
    target: count(status.target, `${where}.target`),
    phase: oneOf(status.phase, `${where}.phase`, ['moving', 'cancelling'] as const),
    paused: flag(status.paused, `${where}.paused`),
  };
}

function hotShard(value: ControlValue, where: string): HotShard {
  const shard = fields(value, where);
  return {
    shard: count(shard.shard, `${where}.shard`),
    gid: count(shard.gid, `${where}.gid`, GID_MAX),
    operations: finiteNumber(shard.operations, `${where}.operations`),
    cpuMs: finiteNumber(shard.cpuMs, `${where}.cpuMs`),
    bytes: count(shard.bytes, `${where}.bytes`),
  };
}

/** Client side: the result of `status`. */
export function readStatusPage(value: ControlValue): StatusPage {
  const page = fields(value, 'result');
  return {
    health: oneOf(page.health, 'result.health', clusterHealths),
    headline: text(page.headline, 'result.headline'),
    clusterId: text(page.clusterId, 'result.clusterId'),
    configNumber: count(page.configNumber, 'result.configNumber'),
    shardCount: count(page.shardCount, 'result.shardCount', limits.shardCountMax),
    ...optional(page.splitShards, (shards) => ({ splitShards: count(shards, 'result.splitShards') })),
    problems: list(page.problems, 'result.problems', limits.groupsMax, problem),
    stores: list(page.stores, 'result.stores', limits.storesMax, storeStatus),
    groups: list(page.groups, 'result.groups', limits.groupsMax, groupStatus),
    moves: list(page.moves, 'result.moves', limits.shardCountMax, moveStatus),
    hottest: list(page.hottest, 'result.hottest', HOT_SHARDS_MAX, hotShard),
    next: text(page.next, 'result.next'),
  };
}
