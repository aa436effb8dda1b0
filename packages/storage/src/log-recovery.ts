import {
  CorruptionError,
  compareBytes,
  EMPTY_BYTES,
  type GroupName,
  groupNameText,
  must,
  plainBytes,
} from '@flotilla/base';
import type { Hasher, ReplicaRecord } from '@flotilla/ports';
import { GroupMap } from './group-map.ts';
import type { LmdbTable } from './lmdb/environment.ts';
import { guardRead, guardWalk } from './lmdb/range.ts';
import { LmdbLogGroup } from './lmdb-log-group.ts';
import {
  decodeHardState,
  decodeReplica,
  decodeRun,
  GROUP_KEY_BYTES,
  groupOfKey,
  originalKeyOf,
  positionOfRunKey,
  RUN_KEY_BYTES,
  type Run,
} from './log-format.ts';

/** A stored run that nothing refers to any more. */
export interface AbandonedRun {
  /** Key prefix of the group. */
  readonly group: Uint8Array;
  readonly epoch: number;
  readonly first: number;
  /** Payload size of a compacted run, whose space the log will need again. */
  readonly bytes?: number | undefined;
}

/**
 * Reads the whole log at startup and verifies every checksum (rules L5 and L8). A mismatch marks its group as
 * corrupt; it never truncates or drops a log. Throws `CorruptionError` if missing data cannot be attributed
 * to a group.
 */
export function recoverLogs(
  hasher: Hasher,
  tables: { readonly replicas: LmdbTable; readonly hardStates: LmdbTable; readonly runs: LmdbTable },
): { readonly groups: GroupMap<LmdbLogGroup>; readonly garbage: AbandonedRun[] } {
  const groups = new GroupMap<LmdbLogGroup>();
  const garbage: AbandonedRun[] = [];
  /** Groups with a value that is stored under a wrong key and missing under its own. */
  const incomplete: GroupName[] = [];
  const recordMisplaced = (table: LmdbTable, value: Uint8Array): void => {
    const originalKey = originalKeyOf(hasher, value);
    if (originalKey === undefined || guardRead(table, () => table.doesExist(originalKey))) return;
    const name = groupOfKey(originalKey);
    const group = groups.get(name);
    // A removed or replaced replica no longer needs the value.
    const isObsolete = table === tables.runs && positionOfRunKey(originalKey).epoch < (group?.epoch ?? 0);
    if (!isObsolete && group?.record.removed !== true) incomplete.push(name);
  };

  for (const { key, value } of wholeTable(tables.replicas, 'replica records', GROUP_KEY_BYTES)) {
    const name = groupOfKey(key);
    const stored = attempt(() => decodeReplica(hasher, key, value));
    if (stored instanceof CorruptionError) {
      groups.add(name, unreadable(name, stored));
      recordMisplaced(tables.replicas, value);
    } else groups.add(name, new LmdbLogGroup(stored.record, stored.epoch));
  }

  for (const { key, value } of wholeTable(tables.hardStates, 'hard states', GROUP_KEY_BYTES)) {
    const group = groupFor(groups, groupOfKey(key), 'a hard state');
    const state = attempt(() => decodeHardState(hasher, key, value));
    if (state instanceof CorruptionError) {
      group.corruption ??= state;
      recordMisplaced(tables.hardStates, value);
    } else group.hardState = state;
  }

  let chain: { readonly group: LmdbLogGroup; readonly run: Run } | undefined;
  for (const { key, value } of wholeTable(tables.runs, 'entries', RUN_KEY_BYTES)) {
    const group = groupFor(groups, groupOfKey(key), 'entries');
    const { epoch, first } = positionOfRunKey(key);
    const run = attempt(() => decodeRun(hasher, key, plainBytes(value)));
    // Check garbage too: a corrupt key can make a live run look unreferenced.
    if (run instanceof CorruptionError) recordMisplaced(tables.runs, value);
    if (group.corruption !== undefined) {
      remember(group, epoch, first);
      continue;
    }
    if (epoch < group.epoch) {
      garbage.push({ group: group.key, epoch, first });
      continue;
    }
    if (run instanceof CorruptionError) {
      group.corruption = run;
      remember(group, epoch, first);
      continue;
    }
    const before = chain?.group === group ? chain.run : undefined;
    chain = { group, run };
    const last = first + run.entries.length - 1;
    if (last <= group.record.start.index && epoch === group.epoch) {
      const bytes = run.entries.reduce((sum, { data }) => sum + data.length, 0);
      garbage.push({ group: group.key, epoch, first, bytes });
      chain = undefined;
      continue;
    }
    const wrong = chainMismatch(group, run, before);
    if (wrong === undefined) {
      group.adopt(first, run.sum, run.entries);
      continue;
    }
    group.corruption = inconsistentLog(group.name, `entries from ${first} on: ${wrong}`);
    remember(group, epoch, first);
  }

  for (const name of incomplete) {
    const what = 'a value under the key of another group';
    groupFor(groups, name, what).corruption ??= inconsistentLog(
      name,
      `there is ${what}, and none under its own`,
    );
  }
  return { groups, garbage };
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

/** Returns why the run cannot follow its predecessor, or undefined if it can. */
export function chainMismatch(
  group: Pick<LmdbLogGroup, 'record' | 'epoch'>,
  run: Run,
  before: Run | undefined,
): string | undefined {
  const { start } = group.record;
  if (run.epoch !== group.epoch)
    return `they have epoch ${run.epoch}, but the replica record has epoch ${group.epoch}`;
  if (before === undefined) {
    if (run.first > start.index + 1) return `the log begins after ${start.index}`;
    if (run.first === start.index + 1 && run.prevTerm !== start.term)
      return `they follow an entry of term ${run.prevTerm}, the log begins after one of term ${start.term}`;
  } else {
    const last = must(before.entries.at(-1), 'an entry');
    if (run.first !== last.index + 1) return `the preceding entries end at ${last.index}`;
    if (run.prevTerm !== last.term)
      return `they follow an entry of term ${run.prevTerm}, entry ${last.index} has term ${last.term}`;
    if (run.prevSum !== before.sum)
      return 'the checksum of the preceding run does not match the one they record';
  }
  let term = before === undefined ? 0 : must(before.entries.at(-1), 'an entry').term;
  for (const entry of run.entries) {
    if (entry.index === start.index && entry.term !== start.term)
      return `entry ${entry.index} has term ${entry.term}, the log begins after term ${start.term}`;
    if (entry.term < term) return `the term decreases from ${term} to ${entry.term} at entry ${entry.index}`;
    term = entry.term;
  }
  return undefined;
}

/** A group with data but no readable replica record is corrupt, not unknown. */
function groupFor(groups: GroupMap<LmdbLogGroup>, name: GroupName, what: string): LmdbLogGroup {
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

function unreadable(name: GroupName, corruption: CorruptionError): LmdbLogGroup {
  const noMembers = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const start = { index: 0, term: 0, confState: noMembers };
  const record: ReplicaRecord = { group: name, raftId: 0, generation: 0, start, removed: false };
  const group = new LmdbLogGroup(record, 0);
  group.corruption = corruption;
  return group;
}

function remember(group: LmdbLogGroup, epoch: number, first: number): void {
  group.found.push({ epoch, first });
}

export function attempt<T>(decode: () => T): T | CorruptionError {
  try {
    return decode();
  } catch (error) {
    if (error instanceof CorruptionError) return error;
    throw error;
  }
}
