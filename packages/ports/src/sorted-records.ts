import { assert, compareBytes, concatBytes, DecodeError, u32At, type Writer } from '@flotilla/base';
import type { SortedRecords, StateStore } from './state-store.ts';

/** The encoding of `SortedRecords.records`, which is also that of a snapshot chunk: suffix bytes16 · value bytes32. */
export function writeRecord(out: Writer, suffix: Uint8Array, value: Uint8Array): void {
  out.bytes16(suffix);
  out.bytes32(value);
}

/** Reads encoded records. It reports offsets, because a view costs as much as copying a small record. */
export class RecordCursor {
  readonly bytes: Uint8Array;
  /** Where the current record begins and ends. Its value is its last part. */
  start = 0;
  end = 0;
  suffixAt = 0;
  suffixLength = 0;
  valueAt = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Moves to the next record, or to the one at an offset. Returns false at the end. Throws `DecodeError`. */
  next(start: number = this.end): boolean {
    const { bytes } = this;
    if (start === bytes.length) return false;
    const suffixLength = (bytes[start] as number) | ((bytes[start + 1] as number) << 8);
    const valueAt = start + 2 + suffixLength + 4;
    const end = valueAt + u32At(bytes, valueAt - 4);
    if (end > bytes.length) throw new DecodeError(`the record at offset ${start} is incomplete`, { start });
    this.start = start;
    this.end = end;
    this.suffixAt = start + 2;
    this.suffixLength = suffixLength;
    this.valueAt = valueAt;
    return true;
  }

  suffix(): Uint8Array {
    return this.bytes.subarray(this.suffixAt, this.suffixAt + this.suffixLength);
  }

  value(): Uint8Array {
    return this.bytes.subarray(this.valueAt, this.end);
  }

  /** Compares the current suffix with `length` bytes of `other`: negative, 0 or positive. */
  compareTo(other: Uint8Array, at: number, length: number): number {
    const { bytes, suffixAt, suffixLength } = this;
    const shorter = Math.min(suffixLength, length);
    for (let offset = 0; offset < shorter; offset++) {
      const difference = (bytes[suffixAt + offset] as number) - (other[at + offset] as number);
      if (difference !== 0) return difference;
    }
    return suffixLength - length;
  }
}

/** Asserts that the keys ascend within their range, and have 1 to `keyBytesMax` bytes. */
export function assertSorted({ prefix, from, to, records }: SortedRecords, keyBytesMax: number): void {
  const cursor = new RecordCursor(records);
  const key = (): Uint8Array => concatBytes(prefix, cursor.suffix());
  if (!cursor.next()) return;
  assert(key().length > 0 && compareBytes(from, key()) <= 0, 'ingested keys must lie in their range');
  for (;;) {
    const { suffixAt, suffixLength } = cursor;
    assert(prefix.length + suffixLength <= keyBytesMax, 'an ingested key is too long');
    if (!cursor.next()) break;
    assert(cursor.compareTo(records, suffixAt, suffixLength) > 0, 'ingested keys must ascend');
  }
  assert(compareBytes(key(), to) < 0, 'ingested keys must lie in their range');
}

export function putRecords(store: Pick<StateStore, 'put'>, { prefix, records }: SortedRecords): void {
  for (const cursor = new RecordCursor(records); cursor.next();)
    store.put(concatBytes(prefix, cursor.suffix()), cursor.value());
}

/** `StateStore.ingest`, also for a store that lacks it. */
export function ingest(store: StateStore, sorted: SortedRecords): void {
  if (store.ingest === undefined) putRecords(store, sorted);
  else store.ingest(sorted);
}
