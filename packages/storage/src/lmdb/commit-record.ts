import { EMPTY_BYTES, viewOf } from '@flotilla/base';
import type { LmdbTable } from './environment.ts';

/**
 * Key of the record that every transaction writes: in the main table for the LMDB log, in `meta` for the state.
 * The value is the transaction number (big-endian float64) and, in the state file of earlier
 * versions, a note that applies until the next transaction. Part of the disk format.
 */
export const COMMIT_KEY: Uint8Array = new TextEncoder().encode('commit');
const COUNTER_BYTES = 8;

export function putCommit(table: LmdbTable, counter: number): void {
  const bytes = new Uint8Array(COUNTER_BYTES);
  viewOf(bytes).setFloat64(0, counter);
  table.put(COMMIT_KEY, bytes);
}

/** Returns the number of the latest commit, or undefined before the first. */
export function commitCounter(table: LmdbTable): number | undefined {
  const bytes = table.get(COMMIT_KEY);
  return bytes && viewOf(bytes).getFloat64(0);
}

/** A copy of the note in a stored commit record; empty if there is none. */
export function noteOf(stored: Uint8Array | undefined): Uint8Array {
  return stored === undefined ? EMPTY_BYTES : new Uint8Array(stored.subarray(COUNTER_BYTES));
}
