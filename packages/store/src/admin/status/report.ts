import type { StoreId } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { localBytesOf, ShardState } from '@flotilla/kv';
import type { ReplicaRole } from '@flotilla/wire';
import { limits, readSlowCopies, readUserLoads, type UserLoad } from '@flotilla/wire';
import { readStandbyStatus, type StandbyStatus } from '@flotilla/wire/internal/standby-status';
import {
  readUnsplitShards,
  UNSPLIT_SHARDS_MAX,
  type UnsplitShard,
} from '@flotilla/wire/internal/unsplit-shards';
import {
  enumeration,
  list,
  map,
  message,
  optional,
  struct,
  text16,
  text32,
  u8,
  u16,
  u32,
  u53,
  type ValueOf,
} from '@flotilla/wire/layout';
import type { Health } from '../../health.ts';
import { isDataReplica } from '../../node/data-replicas.ts';
import { conditionList } from '../conditions.ts';
import { type StuckMove, stuckMove } from '../moves/stall-detector.ts';
import type { ControlObject } from '../replies.ts';
import { type LaggingFollowers, lagReport } from './follower-lag.ts';
import { type LoadMeter, shardRate } from './load-meter.ts';
import { mostSessionRows, type SessionRows, sessionRowsReport } from './session-rows.ts';
import { readSnapshotReports, type SnapshotReport, snapshotReports } from './snapshots.ts';
import { type Usage, usageReport } from './usage.ts';
import { baseVitals, type Vitals } from './vitals.ts';

const roles: readonly ReplicaRole[] = ['leader', 'follower', 'candidate', 'learner', 'unknown'];

/** The size and load of a shard, as reported by its leader. */
const shardReport = struct({
  shard: u16,
  /** Size of the keys, and of the values that are not cold. */
  bytes: u53,
  /** Undefined until measured, which is different from idle. */
  rate: optional(shardRate),
});
export type ShardReport = ValueOf<typeof shardReport>;

/** A store's report on its replica of one group. */
const replicaReport = struct({
  gid: u32,
  incarnation: u53,
  raftId: u53,
  role: enumeration(roles, 'unknown'),
  term: u53,
  commitIndex: u53,
  appliedIndex: u53,
  /** Leaders only: match index by raft id. */
  matches: map(list(struct({ key: u53, value: u53 }), 0xff, u8)),
  /** Leaders of data groups only: the shards being served. */
  serving: list(shardReport, limits.shardCountMax),
  /** Leaders of data groups only: the shards frozen for a move. */
  frozen: list(u16, limits.shardCountMax),
  /** Why the replica stopped; empty while it is healthy. */
  broken: text32(4096),
  /** What the replica is stalled on; empty while it makes progress. */
  stuck: text32(4096),
});
export type ReplicaReport = ValueOf<typeof replicaReport>;

/** The binary part of a report. A thousand groups would exceed the element limit of control values. */
const baseReport = message(
  struct({
    storeId: text16(64),
    vitals: baseVitals,
    replicas: list(replicaReport, limits.groupsMax + 1),
    /** Stalled moves that this store drives. */
    stuck: list(stuckMove, limits.shardCountMax),
  }),
);
export const encodeReport = baseReport.encode;

export interface StoreReport extends ValueOf<typeof baseReport> {
  readonly vitals: Vitals;
  /** Present only on request. Encoded separately: see `reportReply`. */
  readonly usage?: Usage;
  /** Also encoded separately. */
  readonly users?: readonly UserLoad[];
  /** The store's load has recently risen above its forecast. Also encoded separately. */
  readonly hasSpike?: true;
  /** A group that it leads is marked for a backup. Also encoded separately. */
  readonly hasBackup?: true;
  /** The last restore point that its replicas know. Also encoded separately. */
  readonly lastPointMs?: number | undefined;
  /** From the leader of shard 0. Also encoded separately. */
  readonly standby?: StandbyStatus | undefined;
  /** The snapshots that its leaders are sending. Also encoded separately. */
  readonly snapshots?: readonly SnapshotReport[];
  /** The followers of its leaders that are behind or not yet measured. Also encoded separately. */
  readonly lagging?: readonly LaggingFollowers[];
  /** It has too many unapplied entries to serve as a leader. Also encoded separately. */
  readonly hasBacklog?: true;
  /** A shard that it leads has many session rows. Also encoded separately. */
  readonly sessionRows?: SessionRows;
  /** The shards that it leads and cannot split. Also encoded separately. */
  readonly unsplit?: readonly UnsplitShard[];
}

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
  readonly stuck: readonly StuckMove[];
}

export function makeReport(inputs: ReportInputs): StoreReport {
  const { storeId, host, vitals, stuck, hasSpike } = inputs;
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
  const { isBacklogLarge, isBacklogFull } = host.stats();
  const sessionRows = mostSessionRows(host);
  return {
    storeId,
    vitals,
    replicas,
    stuck,
    ...(snapshots.length > 0 ? { snapshots } : {}),
    ...(sessionRows && { sessionRows }),
    ...(hasSpike ? { hasSpike } : {}),
    ...(hasBackup ? { hasBackup } : {}),
    ...(isBacklogLarge === true || isBacklogFull === true ? { hasBacklog: true } : {}),
  };
}

/**
 * The reply to a report request. A store rejects trailing bytes in `report` but ignores unknown
 * fields, so additions go into fields of their own.
 */
export function reportReply(report: StoreReport): ControlObject {
  return {
    report: encodeReport(report),
    conditions: conditionList.encode(report.vitals.conditions),
    incarnation: report.vitals.incarnation,
    node: report.vitals.node,
    slowCopies: report.vitals.slowCopies,
    ...(report.usage === undefined ? {} : { usage: usageReport.encode(report.usage) }),
    ...(report.hasSpike === true ? { hasSpike: true } : {}),
    ...(report.users === undefined ? {} : { users: report.users }),
    hasBackup: report.hasBackup,
    lastPointMs: report.lastPointMs,
    ...(report.standby && { standby: report.standby }),
    snapshots: report.snapshots,
    ...(report.lagging && { lagging: lagReport.encode(report.lagging) }),
    ...(report.hasBacklog && { hasBacklog: true }),
    ...(report.unsplit?.length ? { unsplit: report.unsplit.slice(0, UNSPLIT_SHARDS_MAX) } : {}),
    ...(report.sessionRows && { sessionRows: sessionRowsReport.encode(report.sessionRows) }),
  };
}

export function decodeReport(bytes: Uint8Array, fields: ControlObject = {}): StoreReport {
  const { conditions, incarnation, node, slowCopies, usage, hasSpike, hasBackup, snapshots } = fields;
  const report = baseReport.decode(bytes);
  const vitals = {
    ...report.vitals,
    conditions: conditions instanceof Uint8Array ? conditionList.decode(conditions) : [],
    ...(typeof incarnation === 'string' ? { incarnation } : {}),
    ...(typeof node === 'string' ? { node } : {}),
    ...(slowCopies === undefined ? {} : { slowCopies: readSlowCopies(slowCopies) }),
  };
  return {
    ...report,
    vitals,
    ...(usage instanceof Uint8Array ? { usage: usageReport.decode(usage) } : {}),
    ...(fields.sessionRows instanceof Uint8Array
      ? { sessionRows: sessionRowsReport.decode(fields.sessionRows) }
      : {}),
    ...(fields.lagging instanceof Uint8Array ? { lagging: lagReport.decode(fields.lagging) } : {}),
    ...(fields.hasBacklog === true ? { hasBacklog: true } : {}),
    ...(fields.users === undefined ? {} : { users: readUserLoads(fields.users) }),
    ...(fields.unsplit !== undefined && { unsplit: readUnsplitShards(fields.unsplit, 'unsplit') }),
    ...(hasSpike === true ? { hasSpike } : {}),
    ...(hasBackup === true ? { hasBackup } : {}),
    ...(typeof fields.lastPointMs === 'number' ? { lastPointMs: fields.lastPointMs } : {}),
    ...(fields.standby !== undefined && { standby: readStandbyStatus(fields.standby) }),
    ...(snapshots === undefined ? {} : { snapshots: readSnapshotReports(snapshots) }),
  };
}
