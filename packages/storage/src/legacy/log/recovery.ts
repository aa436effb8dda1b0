import {
  CorruptionError,
  compareBytes,
  EMPTY_BYTES,
  type GroupName,
  groupNameText,
  type HardState,
  must,
  plainBytes,
} from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { attempt } from '../../attempt.ts';
import { GroupMap } from '../../group-map.ts';
import type { LmdbEnvironment, LmdbTable } from '../../lmdb/environment.ts';
import { unknownReplica } from '../../replica-codec.ts';
import type { StoredEntryBatch, StoredLog } from '../../stored-log.ts';
import { guardRead, guardWalk } from '../reader/range.ts';
import {
  BATCH_KEY_BYTES,
  batchKey,
  decodeBatch,
  decodeHardState,
  decodeReplica,
  type EntryBatch,
  GROUP_KEY_BYTES,
  groupKey,
  groupOfKey,
  originalKeyOf,
  positionOfBatchKey,
  type StoredReplica,
} from './format.ts';

export interface LogTables {
  readonly replicas: LmdbTable;
  readonly hardStates: LmdbTable;
  readonly batches: LmdbTable;
}

export function logTablesOf(environment: Pick<LmdbEnvironment, 'table'>): LogTables {
  return {
    replicas: environment.table('replicas'),
    hardStates: environment.table('hard'),
    batches: environment.table('runs'),
  };
}

interface FoundGroup extends StoredReplica {
  hardState?: HardState;
  corruption?: CorruptionError;
  /** The first index of each live batch. */
  readonly batches: number[];
}

/**
 * Reads the whole LMDB log and verifies every checksum (rules L5 and L8). A mismatch marks its group as
 * corrupt; it never truncates or drops a log. Throws `CorruptionError` if missing data cannot be attributed
 * to a group.
 */
export function recoverLmdbLogs(hasher: Hasher, tables: LogTables): StoredLog[] {
  const groups = new GroupMap<FoundGroup>();
  /** Groups with a value that is stored under a wrong key and missing under its own. */
  const incomplete: GroupName[] = [];
  const recordMisplaced = (table: LmdbTable, value: Uint8Array): void => {
    const originalKey = originalKeyOf(hasher, value);
    if (originalKey === undefined || guardRead(table, () => table.doesExist(originalKey))) return;
    const name = groupOfKey(originalKey);
    const group = groups.get(name);
    // A removed or replaced replica no longer needs the value.
    const isObsolete =
      table === tables.batches && positionOfBatchKey(originalKey).epoch < (group?.epoch ?? 0);
    if (!isObsolete && group?.record.removed !== true) incomplete.push(name);
  };

  for (const { key, value } of wholeTable(tables.replicas, 'replica records', GROUP_KEY_BYTES)) {
    const name = groupOfKey(key);
    const stored = attempt(() => decodeReplica(hasher, key, value));
    if (stored instanceof CorruptionError) {
      groups.add(name, unreadable(name, stored));
      recordMisplaced(tables.replicas, value);
    } else groups.add(name, { ...stored, batches: [] });
  }

  for (const { key, value } of wholeTable(tables.hardStates, 'hard states', GROUP_KEY_BYTES)) {
    const group = groupFor(groups, groupOfKey(key), 'a hard state');
    const state = attempt(() => decodeHardState(hasher, key, value));
    if (state instanceof CorruptionError) {
      group.corruption ??= state;
      recordMisplaced(tables.hardStates, value);
    } else group.hardState = state;
  }

  let chain: { readonly group: FoundGroup; readonly batch: EntryBatch } | undefined;
  for (const { key, value } of wholeTable(tables.batches, 'entries', BATCH_KEY_BYTES)) {
    const group = groupFor(groups, groupOfKey(key), 'entries');
    const { epoch, first } = positionOfBatchKey(key);
    const batch = attempt(() => decodeBatch(hasher, key, plainBytes(value)));
    // Check garbage too: a corrupt key can make a live batch look unreferenced.
    if (batch instanceof CorruptionError) recordMisplaced(tables.batches, value);
    if (group.corruption !== undefined || epoch < group.epoch) continue;
    if (batch instanceof CorruptionError) {
      group.corruption = batch;
      continue;
    }
    const before = chain?.group === group ? chain.batch : undefined;
    chain = { group, batch };
    const last = first + batch.entries.length - 1;
    if (last <= group.record.start.index && epoch === group.epoch) {
      chain = undefined;
      continue;
    }
    const wrong = chainMismatch(group, batch, before);
    if (wrong === undefined) group.batches.push(first);
    else group.corruption = inconsistentLog(group.record.group, `entries from ${first} on: ${wrong}`);
  }

  for (const name of incomplete) {
    const what = 'a value under the key of another group';
    groupFor(groups, name, what).corruption ??= inconsistentLog(
      name,
      `there is ${what}, and none under its own`,
    );
  }
  return Array.from(groups.values(), (found) => ({
    group: found.record.group,
    record: found.record.raftId === 0 ? undefined : found.record,
    hardState: found.hardState,
    damage: found.corruption === undefined ? [] : [found.corruption.message],
    runs: () => liveBatches(hasher, tables.batches, found),
  }));
}

function* liveBatches(
  hasher: Hasher,
  table: LmdbTable,
  { record, epoch, batches }: FoundGroup,
): Generator<StoredEntryBatch> {
  for (const first of batches) {
    const key = batchKey(groupKey(record.group), epoch, first);
    const value = guardRead(table, () => table.getBinary(key)) ?? EMPTY_BYTES;
    yield { first, entries: decodeBatch(hasher, key, plainBytes(value)).entries, damage: undefined };
  }
}

/**
 * Yields every pair of a table and verifies order and count, because LMDB trusts its pages. A corrupt page
 * can end the iteration silently and hide any group's votes and entries. A search misses a key that is out of
 * order, so a later write would duplicate it.
 */
function* wholeTable(
  table: LmdbTable,
  what: string,
  keyBytes: number,
): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
  const { entryCount } = table.getStats() as { readonly entryCount: number };
  let count = 0;
  let last = EMPTY_BYTES;
  for (const pair of guardWalk(table, table.getRange())) {
    if (pair.key.length !== keyBytes || compareBytes(last, pair.key) >= 0) {
      throw new CorruptionError(`a key among the ${what} is corrupt`);
    }
    last = pair.key;
    count++;
    yield pair;
  }
  if (count !== entryCount) {
    throw new CorruptionError(`${entryCount} ${what} were stored, and ${count} can be reached`);
  }
}

/** Returns why the batch cannot follow its predecessor, or undefined if it can. */
export function chainMismatch(
  group: StoredReplica,
  batch: EntryBatch,
  before: EntryBatch | undefined,
): string | undefined {
  const { start } = group.record;
  if (batch.epoch !== group.epoch)
    return `they have epoch ${batch.epoch}, but the replica record has epoch ${group.epoch}`;
  if (before === undefined) {
    if (batch.first > start.index + 1) return `the log begins after ${start.index}`;
    if (batch.first === start.index + 1 && batch.prevTerm !== start.term)
      return `they follow an entry of term ${batch.prevTerm}, the log begins after one of term ${start.term}`;
  } else {
    const last = must(before.entries.at(-1), 'an entry');
    if (batch.first !== last.index + 1) return `the preceding entries end at ${last.index}`;
    if (batch.prevTerm !== last.term)
      return `they follow an entry of term ${batch.prevTerm}, entry ${last.index} has term ${last.term}`;
    if (batch.prevSum !== before.sum)
      return 'the checksum of the preceding run does not match the one they record';
  }
  let term = before === undefined ? 0 : must(before.entries.at(-1), 'an entry').term;
  for (const entry of batch.entries) {
    if (entry.index === start.index && entry.term !== start.term)
      return `entry ${entry.index} has term ${entry.term}, the log begins after term ${start.term}`;
    if (entry.term < term) return `the term decreases from ${term} to ${entry.term} at entry ${entry.index}`;
    term = entry.term;
  }
  return undefined;
}

/**
 * Returns the group, and adds it as corrupt if it is missing. A group with data but no readable replica record is
 * corrupt, not unknown.
 */
function groupFor(groups: GroupMap<FoundGroup>, name: GroupName, what: string): FoundGroup {
  const known = groups.get(name);
  if (known !== undefined) return known;
  const group = unreadable(name, inconsistentLog(name, `there is ${what} without a replica record`));
  groups.add(name, group);
  return group;
}

function inconsistentLog(group: GroupName, what: string): CorruptionError {
  const text = groupNameText(group);
  return new CorruptionError(
    `log of group ${text}: ${what}; a write was lost or duplicated. ` +
      'The replica must not vote or serve requests, and must be replaced under a new raft id',
    { group: text },
  );
}

function unreadable(name: GroupName, corruption: CorruptionError): FoundGroup {
  return { record: unknownReplica(name), epoch: 0, corruption, batches: [] };
}
