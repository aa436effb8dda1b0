/** Reads the files of an earlier version without converting them. The caller holds the lock of the data directory. */
import { join } from 'node:path';
import { CorruptionError, Xxh64 } from '@flotilla/base';
import type { Hasher, StateView } from '@flotilla/ports';
import { DataDirectoryError } from '../datadir/errors.ts';
import type { IdentityFile } from '../datadir/identity.ts';
import {
  checkSentinel,
  LMDB_LOG,
  LMDB_STATE,
  noSentinel,
  openOrExplain,
  readOrExplain,
  sentinelOf,
  withPages,
} from '../datadir/sentinel.ts';
import type { LmdbTable } from '../lmdb/environment.ts';
import type { Stored } from '../memtable/table-stack.ts';
import type { StoredLog } from '../stored-log.ts';
import { lmdbLogs, storedLmdbState } from './files.ts';
import { storedLmdbLogs } from './log/stored-logs.ts';
import { LmdbReader } from './reader/reader.ts';
import { IntactRecordsView } from './state/intact-records.ts';

export { LmdbReader };

/** Calls `use` with the logs. Refuses what a start would refuse. */
export async function withLmdbLogs<T>(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  use: (logs: readonly StoredLog[]) => Promise<T>,
): Promise<T> {
  const where = join(path, LMDB_LOG);
  const reader = readOrExplain(path, LMDB_LOG, file, () => new LmdbReader(where));
  const table = (name: string): LmdbTable => {
    const found = openOrExplain(path, LMDB_LOG, () => reader.table(name));
    if (found === undefined) throw noSentinel(where, file.identity);
    return found;
  };
  try {
    checkSentinel(path, LMDB_LOG, file, sentinelOf(table('meta')));
    return await use(lmdbLogs(path, { table }, hasher));
  } finally {
    await reader.close();
  }
}

/** Calls `use` with the state. Refuses what a start would refuse. */
export function withLmdbState<T>(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  use: (stored: Stored) => Promise<T>,
): Promise<T> {
  return withPages(path, LMDB_STATE, file, (pages) => use(storedLmdbState(path, pages, hasher)));
}

/** Opens a log or a state that may be corrupt, and adds what is wrong with it to `problems`. */
export function openLmdbReader(
  path: string,
  name: string,
  file: IdentityFile | undefined,
  problems: string[],
): LmdbReader | undefined {
  let reader: LmdbReader | undefined;
  try {
    const opened = new LmdbReader(join(path, name));
    reader = opened;
    const truncation = opened.shortage();
    const meta = truncation === '' ? opened.table('meta') : undefined;
    if (truncation !== '') problems.push(truncation);
    else if (meta !== undefined) opened.guard(() => checkSentinel(path, name, file, sentinelOf(meta)));
    else if (file?.state === 'established') throw noSentinel(join(path, name), file.identity);
  } catch (error) {
    if (error instanceof DataDirectoryError && error.problem === 'address-space') throw error;
    if (!(error instanceof CorruptionError || error instanceof DataDirectoryError)) throw error;
    problems.push(error.message);
  }
  return reader;
}

/** Returns all logs, or those of every incarnation of `gid`. */
export function inspectLmdbLogs(reader: LmdbReader, gid: number | undefined): Iterable<StoredLog> {
  const [replicas, hardStates, batches] = ['replicas', 'hard', 'runs'].map((name) => reader.table(name));
  if (!replicas || !hardStates || !batches) return [];
  return storedLmdbLogs(reader, { replicas, hardStates, batches }, new Xxh64(), gid);
}

/** Returns a view of the intact records, or undefined if the file has no table of records. */
export function inspectLmdbState(
  reader: LmdbReader,
  onCorruption: (why: CorruptionError) => void,
): StateView | undefined {
  const records = reader.table('records', true);
  return records && new IntactRecordsView(reader, records, onCorruption);
}
