import { type GroupName, putU32Big, putU53Big, u32BigAt, u64BigAt } from '@flotilla/base';
import { GROUP_SHARD } from '@flotilla/kv';

/**
 * An independent implementation of the state key layout: group ID, group incarnation and replica generation;
 * an area (0: host records, 1: state machine keys); and, in a data group, the shard, the index of the entry
 * that created the copy, a kind and a name.
 */
export const PREFIX_BYTES = 16;
const SHARD_AT: number = PREFIX_BYTES + 1;
const COPY_AT: number = SHARD_AT + 2;
export const KIND_AT: number = COPY_AT + 8;
const GID_NONE = 0xffff_ffff;
/** The key kind of shard records under {@link GROUP_SHARD}. The key's name is the shard number. */
const SHARD_RECORD = 2;
/** The key kind of a shard's records. */
const RECORD = 1;
/** The key kind of a shard's system items. Their names start with a type. */
const SYSTEM_ITEM = 5;
const [INTENT, DECISION] = [1, 2];

export interface ReplicaKey {
  readonly group: GroupName;
  readonly generation: number;
}

/** Returns undefined if the key belongs to no replica. */
export function gidOf(key: Uint8Array): number | undefined {
  if (key.length <= PREFIX_BYTES) return undefined;
  const gid = u32BigAt(key, 0);
  return gid === GID_NONE ? undefined : gid;
}

export function replicaOf(key: Uint8Array): ReplicaKey | undefined {
  const gid = gidOf(key);
  if (gid === undefined) return undefined;
  const incarnation = u64BigAt(key, 4);
  return { group: { gid, incarnation }, generation: u32BigAt(key, 12) };
}

/**
 * Returns the first host record key of a generation. Any range that covers the whole generation includes it.
 */
export function hostRecordKey({ gid, incarnation }: GroupName, generation: number): Uint8Array {
  const key = new Uint8Array(PREFIX_BYTES + 1);
  putU32Big(key, 0, gid);
  putU53Big(key, 4, incarnation);
  putU32Big(key, 12, generation);
  return key;
}

export function isHostRecord(key: Uint8Array): boolean {
  return key[PREFIX_BYTES] === 0;
}

/** Returns the shard of a state machine key, or undefined for a group-level key. */
export function shardOf(gid: number, key: Uint8Array): number | undefined {
  if (gid === 0) return undefined;
  const shard = u16At(key, SHARD_AT);
  return shard === GROUP_SHARD ? undefined : shard;
}

export function copyOf(key: Uint8Array): number {
  return u64BigAt(key, COPY_AT);
}

/** Returns the shard number if the group-level key is a shard record. */
export function recordedShardOf(key: Uint8Array): number | undefined {
  return key[KIND_AT] === SHARD_RECORD ? u16At(key, KIND_AT + 1) : undefined;
}

/** Returns undefined unless the key holds a record of a data group. */
export function recordKeyOf(
  gid: number,
  key: Uint8Array,
): { readonly shard: number; readonly name: Uint8Array } | undefined {
  const shard = isHostRecord(key) || key[KIND_AT] !== RECORD ? undefined : shardOf(gid, key);
  return shard === undefined ? undefined : { shard, name: key.subarray(KIND_AT + 1) };
}

/** Whether the key of a shard holds an intent or a decision. */
export function isTransactionItem(key: Uint8Array): boolean {
  const type = key[KIND_AT + 1];
  return key[KIND_AT] === SYSTEM_ITEM && (type === INTENT || type === DECISION);
}

/** Returns the key prefix of a shard copy. */
export function copyHead(prefix: Uint8Array, shard: number, copy: number): Uint8Array {
  const head = new Uint8Array(KIND_AT);
  head.set(prefix);
  head[PREFIX_BYTES] = 1;
  head[SHARD_AT] = shard >>> 8;
  head[SHARD_AT + 1] = shard;
  putU53Big(head, COPY_AT, copy);
  return head;
}

function u16At(key: Uint8Array, at: number): number {
  return ((key[at] as number) << 8) | (key[at + 1] as number);
}
