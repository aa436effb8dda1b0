import { CorruptionError } from '@flotilla/base';
import type { LmdbTable } from './lmdb-environment.ts';

export type Visit = (key: Uint8Array, value: Uint8Array) => boolean;

interface StoredPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** MDB_PAGE_NOTFOUND, MDB_CORRUPTED and MDB_INVALID. Any other error says nothing about the data. */
const damageCodes: readonly unknown[] = [-30797, -30796, -30793];

/** Runs a read of the table. Where LMDB meets a damaged page, that is told as any other damage is. */
export function guardRead<T>(table: LmdbTable, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { code, message } = cause as Error & { readonly code?: unknown };
    if (!damageCodes.includes(code)) throw cause;
    // All reads of a turn share one transaction. The others shall not suffer from this one.
    table.resetReadTxn();
    throw new CorruptionError(
      `LMDB cannot read on: ${message}; pages of the file are damaged`,
      {},
      { cause },
    );
  }
}

/** The same for each step of a walk, and for nothing that is done between them. */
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

/** What is stored under the key; valid until the next read of any table. */
export function readShared(table: LmdbTable, key: Uint8Array): Uint8Array | undefined {
  const bytes = guardRead(table, () => table.getBinaryFast(key));
  if (bytes === undefined) return undefined;
  // What came is a buffer that LMDB uses for every read; only its length field tells how much of it is ours.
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
