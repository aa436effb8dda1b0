import { type CorruptionError, compareBytes, prefixEnd } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { attempt } from '../../attempt.ts';
import type { LmdbTable } from '../../lmdb/environment.ts';
import type { StoredEntryBatch, StoredLog } from '../../stored-log.ts';
import type { LmdbReader } from '../reader/reader.ts';
import {
  decodeBatch,
  decodeHardState,
  decodeReplica,
  type EntryBatch,
  GROUP_KEY_BYTES,
  groupKey,
  groupOfKey,
  positionOfBatchKey,
  type StoredReplica,
} from './format.ts';
import { chainMismatch, type LogTables } from './recovery.ts';

const GID_BYTES = 4;

/**
 * Yields the logs of a stopped store, with the checks of `recoverLmdbLogs`. Unlike recovery, it continues after a
 * group's first corruption, because the remaining entries help with diagnosis.
 */
export function* storedLmdbLogs(
  reader: LmdbReader,
  tables: LogTables,
  hasher: Hasher,
  gid: number | undefined,
): Generator<StoredLog> {
  const begin = gid === undefined ? new Uint8Array(1) : gidKey(gid);
  const end = gid === undefined ? undefined : prefixEnd(begin);
  const keys = [tables.replicas, tables.hardStates, tables.batches].flatMap((table) =>
    groupKeys(reader, table, begin, end),
  );
  keys.sort(compareBytes);
  const only = keys.filter((key, at) => at === 0 || compareBytes(key, keys[at - 1] as Uint8Array) !== 0);
  for (const key of only) yield storedLog(reader, tables, hasher, key);
}

function gidKey(gid: number): Uint8Array {
  return groupKey({ gid, incarnation: 0 }).subarray(0, GID_BYTES);
}

/** Returns the keys of the groups that occur in the table. */
function groupKeys(
  reader: LmdbReader,
  table: LmdbTable,
  begin: Uint8Array,
  end: Uint8Array | undefined,
): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (let from: Uint8Array | undefined = begin; from !== undefined;) {
    const next = reader.range(table, from, end).next();
    if (next.done === true) break;
    const key = next.value.key.slice(0, GROUP_KEY_BYTES);
    found.push(key);
    from = prefixEnd(key);
  }
  return found;
}

function storedLog(reader: LmdbReader, tables: LogTables, hasher: Hasher, key: Uint8Array): StoredLog {
  const damage: string[] = [];
  const read = <T>(
    table: LmdbTable,
    decode: (hasher: Hasher, key: Uint8Array, value: Uint8Array) => T,
  ): T | undefined => {
    const value = reader.guard(() => table.get(key));
    const found = value && attempt(() => decode(hasher, key, value));
    if (!isCorruption(found)) return found;
    damage.push(found.message);
    return undefined;
  };
  const replica = read(tables.replicas, decodeReplica);
  if (replica === undefined && damage.length === 0)
    damage.push('there is no replica record: a write was lost');
  const hardState = read(tables.hardStates, decodeHardState);
  return {
    group: groupOfKey(key),
    record: replica?.record,
    hardState,
    damage,
    runs: () => storedBatches(reader, tables.batches, hasher, key, replica),
  };
}

function* storedBatches(
  reader: LmdbReader,
  table: LmdbTable,
  hasher: Hasher,
  group: Uint8Array,
  replica: StoredReplica | undefined,
): Generator<StoredEntryBatch> {
  let before: EntryBatch | undefined;
  /** False after a corrupt batch, whose successor cannot be checked against it. */
  let isChained = replica !== undefined;
  for (const { key, value } of reader.range(table, group, prefixEnd(group))) {
    const { epoch, first } = positionOfBatchKey(key);
    // Garbage from before a reset of the log.
    if (replica !== undefined && epoch < replica.epoch) continue;
    const batch = attempt(() => decodeBatch(hasher, key, value));
    if (isCorruption(batch)) {
      yield { first, entries: [], damage: batch.message };
      isChained = false;
      continue;
    }
    if (replica !== undefined && isCompacted(batch, replica)) continue;
    const wrong = isChained && replica !== undefined ? chainMismatch(replica, batch, before) : undefined;
    yield { first, entries: batch.entries, damage: wrong && `entries from ${first} on: ${wrong}` };
    before = batch;
    isChained = replica !== undefined;
  }
}

function isCompacted({ first, entries }: EntryBatch, { record }: StoredReplica): boolean {
  return first + entries.length - 1 <= record.start.index;
}

function isCorruption(value: unknown): value is CorruptionError {
  return value instanceof Error;
}
