import { CorruptionError } from '@flotilla/base';
import type { LmdbTable } from '../../lmdb/environment.ts';

export type Visit = (key: Uint8Array, value: Uint8Array) => boolean;

interface StoredPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** MDB_PAGE_NOTFOUND, MDB_CORRUPTED and MDB_INVALID. Any other error says nothing about the data. */
const corruptionCodes: readonly unknown[] = [-30797, -30796, -30793];

/** Runs a read of the table and converts LMDB's page errors to `CorruptionError`. */
export function guardRead<T>(table: LmdbTable, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { code, message } = cause as Error & { readonly code?: unknown };
    if (!corruptionCodes.includes(code)) throw cause;
    // All reads of a turn share one transaction, which this error has invalidated.
    table.resetReadTxn();
    throw new CorruptionError(`LMDB read failed: ${message}; the file has corrupt pages`, {}, { cause });
  }
}

/** Applies `guardRead` to each step of an iteration, but not to the consumer. */
export function* guardWalk<T>(table: LmdbTable, pairs: Iterable<T>): Generator<T> {
  const walk = guardRead(table, () => pairs[Symbol.iterator]());
  const next = (): IteratorResult<T> => walk.next();
  try {
    for (let step = guardRead(table, next); step.done !== true; step = guardRead(table, next))
      yield step.value;
  } finally {
    walk.return?.();
  }
}

/** Returns the stored value, valid until the next read of any table. */
export function readShared(table: LmdbTable, key: Uint8Array): Uint8Array | undefined {
  const bytes = guardRead(table, () => table.getBinaryFast(key));
  if (bytes === undefined) return undefined;
  // LMDB reuses this buffer for every read and overrides its `length` with the size of the value.
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Stored pairs of [from, to) in either direction. */
export function storedRange(
  table: LmdbTable,
  from: Uint8Array,
  to: Uint8Array | undefined,
  reverse: boolean,
): Iterable<StoredPair> {
  const options = reverse
    ? {
        reverse,
        ...(to === undefined ? {} : { start: to, exclusiveStart: true }),
        end: from.length === 0 ? LOWEST : from,
        inclusiveEnd: true,
      }
    : { start: from.length === 0 ? LOWEST : from, ...(to === undefined ? {} : { end: to }) };
  return table.getRange(options);
}

/** LMDB has no empty key; no key sorts before this one. */
const LOWEST = new Uint8Array(1);
