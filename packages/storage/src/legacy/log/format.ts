import {
  type ByteView,
  CorruptionError,
  DecodeError,
  type Entry,
  EntryKind,
  type GroupName,
  groupNameText,
  type HardState,
  Reader,
  viewOf,
} from '@flotilla/base';
import type { Hasher, ReplicaRecord } from '@flotilla/ports';
import { readHardState, readReplica } from '../../replica-codec.ts';

/**
 * The LMDB log of storage format 1. It is read for conversion and inspection.
 *
 * Key   = gid (4), group incarnation (8), and for batches: epoch (4), first index (8). Big-endian, so that
 *         batches sort by index. The epoch counts resets of the log; batches of an earlier epoch than the
 *         replica record's are garbage.
 * Value = xxh64 (8) of the rest; version (1); kind (1); gid (4); incarnation (8); body.
 *         The checksummed group name detects misdirected reads and writes.
 */
export const LOG_FORMAT_VERSION = 1;

export const Kind = { replica: 1, hardState: 2, batch: 3 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

export const GROUP_KEY_BYTES = 12;
export const BATCH_KEY_BYTES = 24;
export const CHECKSUM_BYTES = 8;

/** A batch's position, with its predecessor's last term and the low half of its predecessor's checksum. */
interface BatchHead {
  readonly epoch: number;
  readonly first: number;
  readonly prevTerm: number;
  readonly prevSum: number;
}

export interface EntryBatch extends BatchHead {
  readonly sum: number;
  readonly entries: readonly Entry[];
}

export interface StoredReplica {
  readonly record: ReplicaRecord;
  readonly epoch: number;
}

export function groupKey(group: GroupName): Uint8Array {
  const key = new Uint8Array(GROUP_KEY_BYTES);
  const view = viewOf(key);
  view.setUint32(0, group.gid);
  putCountBigEndian(view, 4, group.incarnation);
  return key;
}

/** LMDB copies keys at once, so one buffer serves all batch keys. */
const batchKeyBuffer = new Uint8Array(BATCH_KEY_BYTES);
const batchKeyView = viewOf(batchKeyBuffer);

export function batchKey(group: Uint8Array, epoch: number, first: number): Uint8Array {
  batchKeyBuffer.set(group);
  batchKeyView.setUint32(GROUP_KEY_BYTES, epoch);
  putCountBigEndian(batchKeyView, GROUP_KEY_BYTES + 4, first);
  return batchKeyBuffer;
}

export function groupOfKey(key: Uint8Array): GroupName {
  const view = viewOf(key);
  return { gid: view.getUint32(0), incarnation: countBigEndian(view, 4) };
}

export function positionOfBatchKey(key: Uint8Array): { readonly epoch: number; readonly first: number } {
  const view = viewOf(key);
  return { epoch: view.getUint32(GROUP_KEY_BYTES), first: countBigEndian(view, GROUP_KEY_BYTES + 4) };
}

/** Derives the original key from a value. Returns undefined on a checksum mismatch. */
export function originalKeyOf(hasher: Hasher, value: Uint8Array): Uint8Array | undefined {
  try {
    const from = openAny(value, hasher);
    const kind = from.u8();
    const group = groupKey({ gid: from.u32(), incarnation: from.u53() });
    return kind === Kind.batch ? batchKey(group, from.u32(), from.u53()).slice() : group;
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** The low half of the checksum, which the next batch repeats. */
export function sumOf(value: Uint8Array): number {
  return viewOf(value).getUint32(0, true);
}

/** Decodes and verifies a batch of entries. The payloads of the entries are views of `bytes`. */
export function decodeBatch(hasher: Hasher, key: Uint8Array, bytes: Uint8Array): EntryBatch {
  const group = groupOfKey(key);
  const position = positionOfBatchKey(key);
  const where = `log of group ${groupNameText(group)}, entries from ${position.first} on`;
  return guard(where, { ...position, group: groupNameText(group) }, () => {
    const from = open(bytes, hasher, Kind.batch, group);
    const epoch = from.u32();
    const first = from.u53();
    if (epoch !== position.epoch || first !== position.first)
      throw new DecodeError(`the value belongs to epoch ${epoch}, index ${first}`);
    const prevTerm = from.u53();
    const prevSum = from.u32();
    const count = from.u32();
    const entries: Entry[] = [];
    for (let index = first; index < first + count; index++) {
      const term = from.u53();
      const kind = from.u8();
      if (kind > EntryKind.confChangeV2) throw new DecodeError(`unknown entry kind ${kind}`);
      entries.push({ index, term, kind: kind as EntryKind, data: from.raw(from.u32()) });
    }
    from.expectEnd();
    if (count === 0) throw new DecodeError('the run has no entries');
    return { epoch, first, prevTerm, prevSum, sum: sumOf(bytes), entries };
  });
}

export function decodeHardState(hasher: Hasher, key: Uint8Array, bytes: Uint8Array): HardState {
  const group = groupOfKey(key);
  return guard(`hard state of group ${groupNameText(group)}`, { group: groupNameText(group) }, () => {
    const from = open(bytes, hasher, Kind.hardState, group);
    const state = readHardState(from);
    from.expectEnd();
    return state;
  });
}

export function decodeReplica(hasher: Hasher, key: Uint8Array, bytes: Uint8Array): StoredReplica {
  const group = groupOfKey(key);
  return guard(`replica record of group ${groupNameText(group)}`, { group: groupNameText(group) }, () => {
    const from = open(bytes, hasher, Kind.replica, group);
    const epoch = from.u32();
    const record = readReplica(from, group);
    from.expectEnd();
    return { epoch, record };
  });
}

/** Verifies checksum, version, kind and group. Returns a reader positioned at the body. */
function open(bytes: Uint8Array, hasher: Hasher, kind: Kind, group: GroupName): Reader {
  const from = openAny(bytes, hasher);
  const kindFound = from.u8();
  const gid = from.u32();
  const incarnation = from.u53();
  if (kindFound !== kind || gid !== group.gid || incarnation !== group.incarnation) {
    throw new DecodeError(`it is a value of kind ${kindFound} of group ${gid}.${incarnation}`);
  }
  return from;
}

/** Verifies checksum and version. Returns a reader positioned after the version. */
function openAny(bytes: Uint8Array, hasher: Hasher): Reader {
  const from = new Reader(bytes);
  const low = from.u32();
  const high = from.u32();
  hasher.hash(bytes.subarray(CHECKSUM_BYTES));
  if (low !== hasher.low || high !== hasher.high) throw new DecodeError('the checksum does not match');
  const version = from.u8();
  if (version !== LOG_FORMAT_VERSION) throw new DecodeError(`format ${version} is unknown`);
  return from;
}

function guard<T>(where: string, details: Readonly<Record<string, unknown>>, decode: () => T): T {
  try {
    return decode();
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
    throw new CorruptionError(
      `${where}: ${cause.message}; the stored data is corrupt. ` +
        'The replica must not vote or serve requests, and must be replaced under a new raft id',
      details,
      { cause },
    );
  }
}

function putCountBigEndian(view: ByteView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 4, value % 0x1_0000_0000);
}

function countBigEndian(view: ByteView, at: number): number {
  return view.getUint32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
}
