import { EMPTY_BYTES } from '@flotilla/base';
import type { LmdbTable, LmdbTransaction } from './lmdb-environment.ts';
import { soundRange } from './lmdb-range.ts';

/**
 * What each transaction leaves, of the log in the main table and of the state in `meta`: its number (float64, big endian),
 * and after it a note that holds until the next transaction. Part of the disk format.
 */
const COMMIT_KEY = new TextEncoder().encode('commit');
const COUNTER_BYTES = 8;

export function putCommit(table: LmdbTable, counter: number, note: Uint8Array = EMPTY_BYTES): void {
  const bytes = new Uint8Array(COUNTER_BYTES + note.length);
  new DataView(bytes.buffer).setFloat64(0, counter);
  bytes.set(note, COUNTER_BYTES);
  table.put(COMMIT_KEY, bytes);
}

/** Undefined before the first transaction. */
export function commitCounter(table: LmdbTable): number | undefined {
  const bytes = table.get(COMMIT_KEY);
  return bytes && new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getFloat64(0);
}

/** A copy; empty if there is none. Read as a range, since only those keep to the transaction that they are told. */
export function commitNote(table: LmdbTable, transaction?: LmdbTransaction): Uint8Array {
  for (const { value } of soundRange(
    table,
    COMMIT_KEY,
    Uint8Array.of(...COMMIT_KEY, 0),
    false,
    transaction,
  )) {
    return new Uint8Array(value.subarray(COUNTER_BYTES));
  }
  return EMPTY_BYTES;
}
