import {
  DecodeError,
  type RaftId,
  Reader,
  type StoreId,
  utf8Decode,
  utf8Encode,
  type Writer,
} from '@flotilla/base';
import type { ShardOrigin } from '../data/shard-map.ts';
import { limits } from '../limits.ts';
import {
  type Extended,
  type PolicyExtensions,
  readExtensions,
  writeExtensions,
} from './config-extensions.ts';
import { readConfigHeader, writeConfigHeader } from './config-header.ts';
import {
  type ReplicaPlace,
  readReplica,
  readReplicas,
  sameReplicas,
  writeReplica,
  writeReplicas,
} from './replica-place.ts';

/**
 * The versioned cluster map. Every change creates a new number; clients and stores keep the latest that they
 * have seen. Shards are encoded in columns, so 4,096 of them take a few tens of KiB.
 */

export const MovePhase = { moving: 0, cancelling: 1 } as const;
export type MovePhase = (typeof MovePhase)[keyof typeof MovePhase];

/** A pending move of a shard to `target`. The source is the shard's owner, if it has one. */
export interface MoveIntent {
  /** Number of the config that ordered the move. */
  readonly moveId: number;
  readonly target: number;
  readonly phase: MovePhase;
  readonly paused: boolean;
  /** The group to move to after this move completes or is cancelled; 0 for none. */
  readonly next: number;
}

export interface ShardRecord {
  /** The group that serves the shard; 0 if unassigned. */
  readonly owner: number;
  /** Incremented at each change of owner; 0 before the first. */
  readonly epoch: number;
  readonly intent: MoveIntent | undefined;
  /** Placed manually: balancing skips it until `unpin`, or the next join or leave. */
  readonly pinned: boolean;
}

/** Cluster-wide settings. */
export interface ClusterPolicy extends PolicyExtensions {
  /** Balance by load automatically. */
  readonly auto: boolean;
  /** Combined copy rate limit of the moves into one store; 0 means unlimited. */
  readonly moveBytesPerSecond: number;
  /** Maximum concurrent moves into one store. */
  readonly movesPerStore: number;
}

export const defaultPolicy: ClusterPolicy = {
  auto: false,
  moveBytesPerSecond: 4_194_304,
  movesPerStore: 2,
};

/** A pending replacement of one replica by another or, since format 2, the addition or removal of one. */
export interface MemberChange {
  /** Number of the config that ordered it. */
  readonly id: number;
  /** {@link NO_REPLICA} for a removal. */
  readonly add: ReplicaPlace;
  /** Raft ID of the outgoing replica, which stays in `replicas` until the change completes; 0 for an addition. */
  readonly remove: RaftId;
  /** Cancellation was requested; it may be too late to take effect. */
  readonly cancelling: boolean;
}

/** A placeholder keeps the format 1 layout. */
export const NO_REPLICA: ReplicaPlace = { raftId: 0, storeId: '', storeIncarnation: '' };

/** Returns the replica that a change adds, if any. */
export function incomingReplica(change: MemberChange | undefined): ReplicaPlace | undefined {
  return change?.add.raftId === NO_REPLICA.raftId ? undefined : change?.add;
}

/** The limit per cluster keeps the read replicas within the extension section of a config. */
export const learnerLimits = { perGroup: 7, perCluster: 2_048 } as const;

export interface GroupRecord {
  readonly gid: number;
  /** Number of the config that created the group. */
  readonly incarnation: number;
  /** The initial members: the Raft configuration before the first log entry. Never changes. */
  readonly founders: readonly ReplicaPlace[];
  /** The voters, in ascending order of Raft ID. */
  readonly replicas: readonly ReplicaPlace[];
  /** The read replicas, in the same order. Absent if there are none. Since format 2. */
  readonly learners?: readonly ReplicaPlace[];
  /** Greater than every Raft ID that the group has assigned. */
  readonly nextRaftId: RaftId;
  readonly change: MemberChange | undefined;
  readonly leaving: boolean;
}

/** Omits an empty list, so that a record equals its decoded copy. */
export function withLearners(
  { learners: _, ...group }: GroupRecord,
  learners: readonly ReplicaPlace[] = [],
): GroupRecord {
  return learners.length === 0 ? group : { ...group, learners };
}

/** The voters and the read replicas. */
export function allReplicas({ replicas, learners }: GroupRecord): readonly ReplicaPlace[] {
  return learners === undefined ? replicas : [...replicas, ...learners];
}

/** Every replica that must exist: the voters, the read replicas and, last, the incoming replica. */
export function namedReplicas(group: GroupRecord): readonly ReplicaPlace[] {
  const incoming = incomingReplica(group.change);
  return incoming === undefined ? allReplicas(group) : [...allReplicas(group), incoming];
}

/** Returns the record of a new group. `replicas` must be sorted by Raft ID. */
export function newGroupRecord(
  gid: number,
  incarnation: number,
  replicas: readonly ReplicaPlace[],
): GroupRecord {
  const nextRaftId = (replicas.at(-1)?.raftId ?? 0) + 1;
  return { gid, incarnation, founders: replicas, replicas, nextRaftId, change: undefined, leaving: false };
}

/** The attributes that a store reports about itself. */
export interface StoreInfo {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly address: string;
  /** Version of the address as in the address book. */
  readonly addressVersion: number;
  readonly zone: string;
  /** Absent if the store has none. Since format 2. */
  readonly region?: string | undefined;
  /** The machine on which the store last started. Absent if it names none. Since format 5. */
  readonly node?: string | undefined;
}

/** Omits an empty region, so that a record equals its decoded copy. */
export function inRegion<T extends StoreInfo>(store: T, region: string | undefined): T {
  return region ? { ...store, region } : store;
}

export interface StoreRecord extends StoreInfo {
  /** Whether the store's replicas are being moved away, and it receives no new ones. */
  readonly draining: boolean;
  /** The incarnation's Ed25519 key in hexadecimal, while the policy `evidence` is on. Since format 3. */
  readonly publicKey?: string;
}

/** Omits an empty key, so that a record equals its decoded copy. */
export function withPublicKey({ publicKey: _, ...store }: StoreRecord, publicKey = ''): StoreRecord {
  return publicKey === '' ? store : { ...store, publicKey };
}

export interface ClusterConfig extends Extended {
  readonly number: number;
  /** The change that produced this config: `join 3`, `done move 17 of shard 4`. */
  readonly cause: string;
  /** The originator of the change. */
  readonly author: string;
  /** Log time of the controller group, ms since 1970. */
  readonly atMs: number;
  /** Indexed by shard. */
  readonly shards: readonly ShardRecord[];
  /** Ascending gid; the controller group is not among them. */
  readonly groups: readonly GroupRecord[];
  /** Where the controller group runs. */
  readonly controller: GroupRecord;
  /** Ascending store id. */
  readonly stores: readonly StoreRecord[];
  readonly policy: ClusterPolicy;
  /** The newest format that stores may write. Only bootstrap and `upgrade finalize` set it; it never decreases. */
  readonly format?: number;
  /** How often the shard count has doubled; absent if never. */
  readonly depth?: number;
  /** The splits that created shards 1 and up. Present exactly in the range layout. Since format 5. */
  readonly origins?: readonly ShardOrigin[];
}

/** The format of a config or delta. One that a program built without a format has format 1. */
export function clusterFormat({ format = 1 }: Pick<ClusterConfig, 'format'>): number {
  return format;
}

/** Minimum encoded sizes of a group record and a store record. */
export const GROUP_BYTES_MIN = 24;
export const STORE_BYTES_MIN = 17;

export function writeIntent(out: Writer, intent: MoveIntent): void {
  out.u53(intent.moveId);
  out.u32(intent.target);
  out.u8(intent.phase);
  out.bool(intent.paused);
  out.u32(intent.next);
}

export function readIntent(from: Reader): MoveIntent {
  const moveId = from.u53();
  const target = from.u32();
  const phase = from.u8();
  if (phase !== MovePhase.moving && phase !== MovePhase.cancelling)
    throw new DecodeError(`move phase ${phase}`);
  return { moveId, target, phase, paused: from.bool(), next: from.u32() };
}

export function writePolicy(out: Writer, policy: ClusterPolicy): void {
  out.bool(policy.auto);
  out.u53(policy.moveBytesPerSecond);
  out.u16(policy.movesPerStore);
}

export function readPolicy(from: Reader): ClusterPolicy {
  return { auto: from.bool(), moveBytesPerSecond: from.u53(), movesPerStore: from.u16() };
}

function writeChange(out: Writer, change: MemberChange): void {
  out.u53(change.id);
  writeReplica(out, change.add);
  out.u53(change.remove);
  out.bool(change.cancelling);
}

function readChange(from: Reader): MemberChange {
  return { id: from.u53(), add: readReplica(from), remove: from.u53(), cancelling: from.bool() };
}

const NO_REPLICAS: readonly ReplicaPlace[] = [];

export function writeGroup(out: Writer, group: GroupRecord): void {
  out.u32(group.gid);
  out.u53(group.incarnation);
  writeReplicas(out, group.replicas);
  // Encoded as an empty list while the group still has its initial members.
  writeReplicas(out, sameReplicas(group.founders, group.replicas) ? NO_REPLICAS : group.founders);
  out.u53(group.nextRaftId);
  out.bool(group.change !== undefined);
  if (group.change !== undefined) writeChange(out, group.change);
  out.bool(group.leaving);
}

export function readGroup(from: Reader): GroupRecord {
  const gid = from.u32();
  const incarnation = from.u53();
  const replicas = readReplicas(from);
  const others = readReplicas(from);
  return {
    gid,
    incarnation,
    founders: others.length === 0 ? replicas : others,
    replicas,
    nextRaftId: from.u53(),
    change: from.bool() ? readChange(from) : undefined,
    leaving: from.bool(),
  };
}

export function writeStore(out: Writer, store: StoreRecord): void {
  out.bytes16(utf8Encode(store.storeId));
  out.bytes16(utf8Encode(store.incarnation));
  out.bytes16(utf8Encode(store.address));
  out.u53(store.addressVersion);
  out.bytes16(utf8Encode(store.zone));
  out.bool(store.draining);
}

export function readStore(from: Reader): StoreRecord {
  return {
    storeId: utf8Decode(from.bytes16(64)),
    incarnation: utf8Decode(from.bytes16(64)),
    address: utf8Decode(from.bytes16(limits.addressBytes)),
    addressVersion: from.u53(),
    zone: utf8Decode(from.bytes16(256)),
    draining: from.bool(),
  };
}

export function writeConfig(out: Writer, config: ClusterConfig): void {
  writeConfigHeader(out, clusterFormat(config), config.depth, config.origins);
  writeExtensions(out, clusterFormat(config), config);
  out.u53(config.number);
  out.text(config.cause);
  out.text(config.author);
  out.u53(config.atMs);
  out.u32(config.shards.length);
  for (const shard of config.shards) out.u32(shard.owner);
  for (const shard of config.shards) out.u32(shard.epoch);
  const moving = config.shards.filter((shard) => shard.intent !== undefined).length;
  out.u32(moving);
  config.shards.forEach((shard, number) => {
    const intent = shard.intent;
    if (intent === undefined) return;
    out.u16(number);
    writeIntent(out, intent);
  });
  const pinned = config.shards.flatMap((shard, number) => (shard.pinned ? [number] : []));
  out.u32(pinned.length);
  for (const number of pinned) out.u16(number);
  out.u32(config.groups.length);
  for (const group of config.groups) writeGroup(out, group);
  writeGroup(out, config.controller);
  out.u32(config.stores.length);
  for (const store of config.stores) writeStore(out, store);
  writePolicy(out, config.policy);
}

export function readConfig(bytes: Uint8Array): ClusterConfig {
  const from = new Reader(bytes);
  const header = readConfigHeader(from, 'config');
  const { extended, policy: policyExtensions, ofStore, groupLearners } = readExtensions(from, header.format);
  const number = from.u53();
  const cause = from.text(1024);
  const author = from.text(1024);
  const atMs = from.u53();
  const shardCount = from.count(limits.shardCountMax, 8);
  const owners: number[] = [];
  for (let shard = 0; shard < shardCount; shard++) owners.push(from.u32());
  const epochs: number[] = [];
  for (let shard = 0; shard < shardCount; shard++) epochs.push(from.u32());
  const intents = new Map<number, MoveIntent>();
  const moving = from.count(shardCount, 20);
  for (let at = 0; at < moving; at++) {
    const shard = from.u16();
    intents.set(shard, readIntent(from));
  }
  const pinned = new Set<number>();
  const pins = from.count(shardCount, 2);
  for (let at = 0; at < pins; at++) pinned.add(from.u16());
  const shards = owners.map((owner, shard) => ({
    owner,
    epoch: epochs[shard] as number,
    intent: intents.get(shard),
    pinned: pinned.has(shard),
  }));
  const groups: GroupRecord[] = [];
  const groupCount = from.count(limits.groupsMax, GROUP_BYTES_MIN);
  for (let at = 0; at < groupCount; at++) groups.push(withLearners(readGroup(from), groupLearners[at]));
  const controller = readGroup(from);
  const stores: StoreRecord[] = [];
  const storeCount = from.count(limits.storesMax, STORE_BYTES_MIN);
  for (let at = 0; at < storeCount; at++) {
    stores.push({ ...readStore(from), ...ofStore(at) });
  }
  const policy = { ...readPolicy(from), ...policyExtensions };
  from.expectEnd();
  return { number, cause, author, atMs, shards, groups, controller, stores, policy, ...header, ...extended };
}
