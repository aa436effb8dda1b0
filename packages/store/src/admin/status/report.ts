import { Reader, type StoreId, utf8Decode, utf8Encode, Writer } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { localBytesOf, ShardState } from '@flotilla/kv';
import type { ReplicaRole } from '@flotilla/wire';
import { limits, readSlowCopies } from '@flotilla/wire';
import type { Health } from '../../health.ts';
import { isDataReplica } from '../../node/data-replicas.ts';
import { decodeConditions, encodeConditions } from '../conditions.ts';
import type { StuckMove } from '../moves/stall-detector.ts';
import type { ControlObject } from '../replies.ts';
import type { LoadMeter, ShardRate } from './load-meter.ts';
import { readSnapshotReports, type SnapshotReport, snapshotReports } from './snapshots.ts';
import { decodeUsage, encodeUsage, type Usage } from './usage.ts';
import { readVitals, type Vitals, writeVitals } from './vitals.ts';

/** The size and load of a shard, as reported by its leader. */
export interface ShardReport {
  readonly shard: number;
  /** Size of the keys, and of the values that are not cold. */
  readonly bytes: number;
  /** Undefined until measured, which is different from idle. */
  readonly rate: ShardRate | undefined;
}

/** A store's report on its replica of one group. */
export interface ReplicaReport {
  readonly gid: number;
  readonly incarnation: number;
  readonly raftId: number;
  readonly role: ReplicaRole;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Leaders only: match index by raft id. */
  readonly matches: ReadonlyMap<number, number>;
  /** Leaders of data groups only: the shards being served. */
  readonly serving: readonly ShardReport[];
  /** Leaders of data groups only: the shards frozen for a move. */
  readonly frozen: readonly number[];
  /** Why the replica stopped; empty while it is healthy. */
  readonly broken: string;
  /** What the replica is stalled on; empty while it makes progress. */
  readonly stuck: string;
}

export interface StoreReport {
  readonly storeId: StoreId;
  readonly vitals: Vitals;
  readonly replicas: readonly ReplicaReport[];
  /** Stalled moves that this store drives. */
  readonly stuck: readonly StuckMove[];
  /** Present only on request, and never in protocol format 1. Encoded separately: see `reportReply`. */
  readonly usage?: Usage;
  /** The store's load has recently risen above its forecast. Also encoded separately. */
  readonly hasSpike?: true;
  /** A group that it leads is marked for a backup. Also encoded separately. */
  readonly hasBackup?: true;
  /** The addresses of some of its protocol 1 clients. Also encoded separately. */
  readonly oldClients?: readonly string[];
  /** The snapshots that its leaders are sending. Also encoded separately. */
  readonly snapshots?: readonly SnapshotReport[];
}

const roles: readonly ReplicaRole[] = ['leader', 'follower', 'candidate', 'learner', 'unknown'];

function roleOf(replica: Replica): ReplicaRole {
  if (replica.broken !== undefined) return 'unknown';
  if (replica.isLeader) return 'leader';
  if (replica.confState.learners.includes(replica.raftId)) return 'learner';
  return replica.raft.role === 'follower' ? 'follower' : 'candidate';
}

function reportOf(replica: Replica, { loads, health }: ReportInputs): ReplicaReport {
  const { raft } = replica;
  const matches = new Map<number, number>();
  const serving: ShardReport[] = [];
  const frozen: number[] = [];
  if (replica.isLeader) {
    for (const [id, progress] of raft.status().progress) matches.set(id, progress.match);
    for (const status of isDataReplica(replica) ? replica.machine.shards() : []) {
      const { shard, state } = status;
      if (state === ShardState.frozen) frozen.push(shard);
      if (state !== ShardState.serving) continue;
      serving.push({ shard, bytes: localBytesOf(status), rate: loads.rate(replica, shard) });
    }
  }
  return {
    gid: replica.group.gid,
    incarnation: replica.group.incarnation,
    raftId: replica.raftId,
    role: roleOf(replica),
    term: raft.term,
    commitIndex: raft.commitIndex,
    appliedIndex: replica.applied.index,
    matches,
    serving,
    frozen,
    broken: replica.broken ?? '',
    stuck: health.describeStall(replica),
  };
}

export interface ReportInputs {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly vitals: Vitals;
  readonly loads: LoadMeter;
  readonly health: Pick<Health, 'describeStall'>;
  readonly hasSpike: boolean;
  readonly oldClients: readonly string[];
  readonly stuck: readonly StuckMove[];
}

export function makeReport(inputs: ReportInputs): StoreReport {
  const { storeId, host, vitals, stuck, hasSpike, oldClients } = inputs;
  const replicas = [...host.replicas()].map((replica) => reportOf(replica, inputs));
  for (const { group, raftId, why } of host.unopened()) {
    replicas.push({
      gid: group.gid,
      incarnation: group.incarnation,
      raftId,
      role: 'unknown',
      term: 0,
      commitIndex: 0,
      appliedIndex: 0,
      matches: new Map(),
      serving: [],
      frozen: [],
      broken: why,
      stuck: '',
    });
  }
  const hasBackup = [...host.replicas()]
    .filter(isDataReplica)
    .some(({ isLeader, machine }) => isLeader && machine.backups.usage().marks > 0);
  const snapshots = snapshotReports(host);
  return {
    storeId,
    vitals,
    replicas,
    stuck,
    ...(snapshots.length > 0 ? { snapshots } : {}),
    ...(hasSpike ? { hasSpike } : {}),
    ...(hasBackup ? { hasBackup } : {}),
    ...(oldClients.length > 0 ? { oldClients } : {}),
  };
}

/**
 * The reply to a report request. A store of protocol format 1 rejects trailing bytes in `report` but ignores unknown
 * fields, so additions go into fields of their own.
 */
export function reportReply(report: StoreReport): ControlObject {
  return {
    report: encodeReport(report),
    conditions: encodeConditions(report.vitals.conditions),
    incarnation: report.vitals.incarnation,
    node: report.vitals.node,
    slowCopies: report.vitals.slowCopies,
    ...(report.usage === undefined ? {} : { usage: encodeUsage(report.usage) }),
    ...(report.hasSpike === true ? { hasSpike: true } : {}),
    hasBackup: report.hasBackup,
    oldClients: report.oldClients,
    snapshots: report.snapshots,
  };
}

/** Uses a binary encoding, because a thousand groups would exceed the control codec's element limit. */
export function encodeReport(report: StoreReport): Uint8Array {
  const out = new Writer(1024);
  out.bytes16(utf8Encode(report.storeId));
  writeVitals(out, report.vitals);
  out.u32(report.replicas.length);
  for (const replica of report.replicas) {
    out.u32(replica.gid);
    out.u53(replica.incarnation);
    out.u53(replica.raftId);
    out.u8(roles.indexOf(replica.role));
    out.u53(replica.term);
    out.u53(replica.commitIndex);
    out.u53(replica.appliedIndex);
    out.u8(replica.matches.size);
    for (const [id, match] of replica.matches) {
      out.u53(id);
      out.u53(match);
    }
    out.u32(replica.serving.length);
    for (const { shard, bytes, rate } of replica.serving) {
      out.u16(shard);
      out.u53(bytes);
      out.bool(rate !== undefined);
      if (rate === undefined) continue;
      out.f64(rate.work);
      out.f64(rate.operations);
      out.f64(rate.cpuMs);
    }
    out.u32(replica.frozen.length);
    for (const shard of replica.frozen) out.u16(shard);
    out.text(replica.broken);
    out.text(replica.stuck);
  }
  out.u32(report.stuck.length);
  for (const move of report.stuck) {
    out.u53(move.moveId);
    out.u16(move.shard);
    out.u32(move.source);
    out.u32(move.target);
    out.bool(move.isPastFreeze);
    out.u53(move.stillMs);
    out.text(move.problem);
  }
  return out.take();
}

export function decodeReport(
  bytes: Uint8Array,
  {
    conditions,
    incarnation,
    node,
    slowCopies,
    usage,
    hasSpike,
    hasBackup,
    oldClients,
    snapshots,
  }: ControlObject = {},
): StoreReport {
  const from = new Reader(bytes);
  const storeId = utf8Decode(from.bytes16(64));
  const vitals = {
    ...readVitals(from, conditions instanceof Uint8Array ? decodeConditions(conditions) : []),
    ...(typeof incarnation === 'string' ? { incarnation } : {}),
    ...(typeof node === 'string' ? { node } : {}),
    ...(slowCopies === undefined ? {} : { slowCopies: readSlowCopies(slowCopies) }),
  };
  const count = from.count(limits.groupsMax + 1, 58);
  const replicas: ReplicaReport[] = [];
  for (let at = 0; at < count; at++) {
    const head = {
      gid: from.u32(),
      incarnation: from.u53(),
      raftId: from.u53(),
      role: roles[from.u8()] ?? 'unknown',
    };
    const where = { term: from.u53(), commitIndex: from.u53(), appliedIndex: from.u53() };
    const matches = new Map<number, number>();
    for (let left = from.u8(); left > 0; left--) matches.set(from.u53(), from.u53());
    const serving: ShardReport[] = [];
    for (let left = from.count(limits.shardCountMax, 11); left > 0; left--) {
      const shard = from.u16();
      const bytes = from.u53();
      const rate = from.bool() ? { work: from.f64(), operations: from.f64(), cpuMs: from.f64() } : undefined;
      serving.push({ shard, bytes, rate });
    }
    const frozen: number[] = [];
    for (let left = from.count(limits.shardCountMax, 2); left > 0; left--) frozen.push(from.u16());
    replicas.push({
      ...head,
      ...where,
      matches,
      serving,
      frozen,
      broken: from.text(4096),
      stuck: from.text(4096),
    });
  }
  const stuck: StuckMove[] = [];
  for (let left = from.count(limits.shardCountMax, 31); left > 0; left--) {
    stuck.push({
      moveId: from.u53(),
      shard: from.u16(),
      source: from.u32(),
      target: from.u32(),
      isPastFreeze: from.bool(),
      stillMs: from.u53(),
      problem: from.text(4096),
    });
  }
  from.expectEnd();
  return {
    storeId,
    vitals,
    replicas,
    stuck,
    ...(usage instanceof Uint8Array ? { usage: decodeUsage(usage) } : {}),
    ...(hasSpike === true ? { hasSpike } : {}),
    ...(hasBackup === true ? { hasBackup } : {}),
    ...(snapshots === undefined ? {} : { snapshots: readSnapshotReports(snapshots) }),
    ...(Array.isArray(oldClients)
      ? { oldClients: oldClients.filter((each) => typeof each === 'string') }
      : {}),
  };
}
