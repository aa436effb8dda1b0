import {
  DecodeError,
  type Entry,
  EntryKind,
  type GroupName,
  type HardState,
  putU32,
  Reader,
  type Writer,
} from '@flotilla/base';
import type { ReplicaRecord } from '@flotilla/ports';
import { readHardState, readReplica, writeHardState, writeReplica } from '../replica-codec.ts';

/** The records in the directory of a frame. A change to their encoding needs a new segment version. */

export const RecordKind = { state: 1, reset: 2, hardState: 3, append: 4, move: 5 } as const;

const ENTRY_HEAD_BYTES = 5;
const CORRUPTION_BYTES_MAX = 65_536;

/** Consecutive entries of one term under one checksum, and where they are stored. */
export interface EntryBatch {
  readonly group: GroupName;
  readonly first: number;
  readonly term: number;
  /** Size of the payload. */
  readonly bytes: number;
  /** A truncation lowers the count and leaves the payload as it is. */
  count: number;
  /** The checksum, segment and offset are valid once the batch is durable. */
  sum: number;
  segment: number;
  offset: number;
  /** False once the batch is compacted, truncated away or discarded. */
  isLive: boolean;
  /** The payload could not be verified when the log was recovered. A later read may succeed. */
  isCorrupt: boolean;
}

/** Everything about a group except its entries. `reset` also discards the entries. */
export interface StateRecord {
  readonly kind: typeof RecordKind.state | typeof RecordKind.reset;
  readonly group: GroupName;
  readonly replica: ReplicaRecord;
  readonly hardState: HardState | undefined;
  /** Why the group is corrupt. It must remain so after the evidence has been deleted. */
  readonly corruption: string | undefined;
}

interface HardStateRecord {
  readonly kind: typeof RecordKind.hardState;
  readonly group: GroupName;
  readonly hardState: HardState;
}

/** `append` replaces the log from `batch.first` on. `move` gives an existing batch a new location. */
interface BatchRecord {
  readonly kind: typeof RecordKind.append | typeof RecordKind.move;
  readonly group: GroupName;
  readonly batch: EntryBatch;
}

export interface NewBatchRecord extends BatchRecord {
  /** The count when the record was queued. A later commit may have lowered that of the batch. */
  readonly count: number;
  /** Entries, or an encoded payload. The payload of a corrupt batch is empty. */
  readonly source: readonly Entry[] | Uint8Array;
}

export type StoredRecord = StateRecord | HardStateRecord | BatchRecord;
export type NewRecord = StateRecord | HardStateRecord | NewBatchRecord;

export function storedBytesOf(entry: Entry): number {
  return ENTRY_HEAD_BYTES + entry.data.length;
}

export function payloadBytesOf({ batch, source }: NewBatchRecord): number {
  return source instanceof Uint8Array ? source.length : batch.bytes;
}

/** Encodes a record. A batch record ends with four bytes for the checksum of its payload, which the caller fills in. */
export function writeRecord(out: Writer, record: NewRecord): void {
  out.u8(record.kind);
  out.u32(record.group.gid);
  out.u53(record.group.incarnation);
  if ('batch' in record) {
    out.u53(record.batch.first);
    out.u53(record.batch.term);
    out.u32(record.count);
    out.u32(payloadBytesOf(record));
    out.u32(0);
  } else if (record.kind === RecordKind.hardState) writeHardState(out, record.hardState);
  else {
    writeReplica(out, record.replica);
    out.bool(record.hardState !== undefined);
    if (record.hardState !== undefined) writeHardState(out, record.hardState);
    out.text(record.corruption ?? '');
  }
}

/** The payloads lie in record order from `offset` to at most `end`. Throws `DecodeError`. */
export function readRecords(
  directory: Uint8Array,
  segment: number,
  offset: number,
  end: number,
): StoredRecord[] {
  const from = new Reader(directory);
  const records: StoredRecord[] = [];
  for (let at = offset; from.remaining > 0;) {
    const record = readRecord(from, segment, at);
    if ('batch' in record) at += record.batch.bytes;
    if (at > end) throw new DecodeError('the payloads exceed their frame');
    records.push(record);
  }
  return records;
}

function readRecord(from: Reader, segment: number, offset: number): StoredRecord {
  const kind = from.u8();
  const group = { gid: from.u32(), incarnation: from.u53() };
  switch (kind) {
    case RecordKind.state:
    case RecordKind.reset: {
      const replica = readReplica(from, group);
      const hardState = from.bool() ? readHardState(from) : undefined;
      return { kind, group, replica, hardState, corruption: from.text(CORRUPTION_BYTES_MAX) || undefined };
    }
    case RecordKind.hardState:
      return { kind, group, hardState: readHardState(from) };
    case RecordKind.append:
    case RecordKind.move: {
      const first = from.u53();
      const term = from.u53();
      const count = from.u32();
      const bytes = from.u32();
      if (count === 0) throw new DecodeError('a run has no entries');
      const batch = newBatch(group, first, term, count, bytes);
      batch.sum = from.u32() | 0;
      batch.segment = segment;
      batch.offset = offset;
      batch.isCorrupt = bytes === 0;
      return { kind, group, batch };
    }
    default:
      throw new DecodeError(`unknown record kind ${kind}`);
  }
}

export function newBatch(
  group: GroupName,
  first: number,
  term: number,
  count: number,
  bytes: number,
): EntryBatch {
  return { group, first, term, bytes, count, sum: 0, segment: 0, offset: 0, isLive: true, isCorrupt: false };
}

export function writePayload(into: Uint8Array, offset: number, source: NewBatchRecord['source']): void {
  if (source instanceof Uint8Array) {
    into.set(source, offset);
    return;
  }
  let at = offset;
  for (const { kind, data } of source) {
    into[at] = kind;
    putU32(into, at + 1, data.length);
    into.set(data, at + ENTRY_HEAD_BYTES);
    at += ENTRY_HEAD_BYTES + data.length;
  }
}

/** Decodes the entries of a payload. The data of the entries are views of `payload`. Throws `DecodeError`. */
export function readPayload(payload: Uint8Array, { first, count, term }: EntryBatch): Entry[] {
  const from = new Reader(payload);
  const entries: Entry[] = [];
  while (entries.length < count) {
    const kind = from.u8();
    if (kind > EntryKind.confChangeV2) throw new DecodeError(`unknown entry kind ${kind}`);
    const data = from.raw(from.u32());
    entries.push({ index: first + entries.length, term, kind: kind as EntryKind, data });
  }
  return entries;
}
