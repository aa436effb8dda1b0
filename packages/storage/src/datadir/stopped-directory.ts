import { statSync } from 'node:fs';
import { join } from 'node:path';
import { accessProblemOf, type CorruptionError, Xxh64 } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { checkDataFile } from '../btree/check-file.ts';
import { PageFile } from '../btree/page-file.ts';
import {
  inspectLmdbLogs,
  inspectLmdbState,
  type LmdbReader,
  openLmdbReader,
} from '../legacy/read-offline.ts';
import { checkMetaPages } from '../lmdb/meta-pages.ts';
import { readCatalog } from '../lsm/disk/lmdb-catalog.ts';
import { StoppedTables } from '../lsm/disk/stopped-tables.ts';
import type { StoredLog } from '../stored-log.ts';
import { recoverLog } from '../wal/recovery.ts';
import { segmentNumbers } from '../wal/segment.ts';
import { segmentsIn } from '../wal/segment-source.ts';
import { storedLogs } from '../wal/stored-logs.ts';
import { checkTablesReadable } from './access-check.ts';
import { DataLock } from './data-lock.ts';
import { DataDirectoryError } from './errors.ts';
import { type IdentityFile, ifInitialized, readIdentity, type StoreIdentity } from './identity.ts';
import { checkLogOwner, segmentedLogPath } from './log-directory.ts';
import { pathExists } from './path-exists.ts';
import { checkSentinel, noIdentity, noSentinel, sentinelIn, TABLES } from './sentinel.ts';

/**
 * Read-only access to the data directory of a stopped store. Unlike `openDataDirectory`, it accepts a corrupt
 * directory, and refuses only one that is in use, has a newer format or holds no store. It opens either the
 * log or the state, so corruption of the other does not matter.
 *
 * Some corrupt pages make LMDB crash the process. Callers should use a separate process and print results
 * incrementally.
 */
export interface StoppedStore {
  /** Undefined if the identity is missing or unreadable. */
  readonly identity: StoreIdentity | undefined;
  /** Problems with the directory or with the environment as a whole. */
  readonly damage: readonly string[];
  close(): Promise<void>;
}

export interface StoppedLogs extends StoppedStore {
  /**
   * Returns all logs, or those of every incarnation of `gid`. Throws `CorruptionError` if groups are
   * unreachable.
   */
  logs(gid?: number): Iterable<StoredLog>;
}

export interface StoppedState extends StoppedStore {
  /** Returns a view of the intact records, and reports corruption to the callback. */
  view(onCorruption: (why: CorruptionError) => void): StateView;
}

export async function openStoppedLogs(path: string): Promise<StoppedLogs> {
  return new Logs(await open(path, 'log'));
}

export async function openStoppedState(path: string): Promise<StoppedState> {
  return new State(await open(path, 'state'));
}

interface Opened {
  readonly lock: DataLock;
  readonly identity: StoreIdentity | undefined;
  readonly damage: readonly string[];
  readonly reader: LmdbReader | undefined;
  /** The contents of a segmented log, which needs no reader. */
  readonly logs?: readonly StoredLog[];
  /** A state of sorted tables needs none either. */
  readonly tables?: StoppedTables | undefined;
}

async function open(path: string, name: 'log' | 'state'): Promise<Opened> {
  if (!statSync(path).isDirectory()) throw noStore(path);
  const lock = await DataLock.takeReadOnly(path);
  try {
    const problems: string[] = [];
    const file = await identityOf(path, problems);
    const exists = (each: string): boolean => pathExists(join(path, each, 'data.mdb'));
    const hasSegments = segmentNumbers(segmentedLogPath(path)).length > 0;
    const hasData = hasSegments || exists('log') || exists('state') || exists(TABLES);
    if (file === undefined && problems.length === 0 && !hasData) throw noStore(path);
    if (name === 'log' && (file === undefined ? hasSegments : file.hasLmdbLog !== true)) {
      const logs = readSegmentedLogs(path, file, problems);
      return { lock, identity: file?.identity, damage: problems, reader: undefined, logs };
    }
    if (name === 'state' && (file === undefined ? !exists('state') : file.hasLmdbState !== true)) {
      if (!exists(TABLES) && file?.state === 'established')
        problems.push(noSentinel(join(path, TABLES), file.identity).message);
      const tables = exists(TABLES) ? openTables(path, file, problems) : undefined;
      return { lock, identity: file?.identity, damage: problems, reader: undefined, tables };
    }
    const reader = exists(name) ? openLmdbReader(path, name, file, problems) : undefined;
    if (!exists(name) && file?.state === 'established') {
      problems.push(noSentinel(join(path, name), file.identity).message);
    }
    return { lock, identity: file?.identity, damage: problems, reader };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function identityOf(path: string, problems: string[]): Promise<IdentityFile | undefined> {
  try {
    return ifInitialized(await readIdentity(path));
  } catch (error) {
    if (!(error instanceof DataDirectoryError) || error.problem === 'newer-format') throw error;
    if (accessProblemOf(error) !== undefined) throw error;
    problems.push(error.message);
    return undefined;
  }
}

function readSegmentedLogs(path: string, file: IdentityFile | undefined, problems: string[]): StoredLog[] {
  const where = segmentedLogPath(path);
  const source = segmentsIn(where);
  if (file !== undefined && source.numbers.length === 0) {
    problems.push(noSentinel(where, file.identity).message);
    return [];
  }
  const hasher = new Xxh64();
  const log = recoverLog(source, hasher);
  problems.push(...log.problems.map((problem) => join(where, problem)));
  try {
    if (file !== undefined) checkLogOwner(path, log, file.identity);
    else if (problems.length === 0 && log.last?.commits !== 0) throw noIdentity(path, where);
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    problems.push(error.message);
  }
  return storedLogs(where, log, hasher);
}

function openTables(
  path: string,
  file: IdentityFile | undefined,
  problems: string[],
): StoppedTables | undefined {
  const data = join(path, TABLES, 'data.mdb');
  let pages: PageFile | undefined;
  let tables: StoppedTables | undefined;
  try {
    checkTablesReadable(path);
    checkDataFile(data, TABLES);
    pages = new PageFile(data, checkMetaPages(data), 'r');
    tables = new StoppedTables(join(path, TABLES), readCatalog(pages));
    checkSentinel(path, TABLES, file, sentinelIn(pages));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall !== undefined) throw error;
    problems.push(
      error instanceof DataDirectoryError
        ? error.message
        : `${join(path, TABLES)}: ${(error as Error).message}`,
    );
  } finally {
    pages?.close();
  }
  return tables;
}

class Environment implements StoppedStore {
  readonly identity: StoreIdentity | undefined;
  readonly damage: readonly string[];
  protected readonly reader: LmdbReader | undefined;
  readonly #lock: DataLock;

  constructor({ lock, identity, damage, reader }: Opened) {
    this.identity = identity;
    this.damage = damage;
    this.reader = reader;
    this.#lock = lock;
  }

  async close(): Promise<void> {
    await this.reader?.close();
    await this.#lock.release();
  }
}

class Logs extends Environment implements StoppedLogs {
  readonly #logs: readonly StoredLog[] | undefined;

  constructor(opened: Opened) {
    super(opened);
    this.#logs = opened.logs;
  }

  logs(gid?: number): Iterable<StoredLog> {
    if (this.#logs !== undefined)
      return this.#logs.filter(({ group }) => gid === undefined || group.gid === gid);
    return this.reader === undefined ? [] : inspectLmdbLogs(this.reader, gid);
  }
}

class State extends Environment implements StoppedState {
  readonly #tables: StoppedTables | undefined;

  constructor(opened: Opened) {
    super(opened);
    this.#tables = opened.tables;
  }

  override close(): Promise<void> {
    this.#tables?.close();
    return super.close();
  }

  view(onCorruption: (why: CorruptionError) => void): StateView {
    if (this.#tables !== undefined) return this.#tables.intactRecords(onCorruption);
    return (this.reader && inspectLmdbState(this.reader, onCorruption)) ?? emptyView;
  }
}

const emptyView: StateView = { get: () => undefined, scan: () => {} };

function noStore(path: string): DataDirectoryError {
  return new DataDirectoryError(
    'no-store',
    `${path} is not a data directory: it has no identity.json, log or state. Specify the directory that the ` +
      'store was started with (--data); flotilla dev keeps one for each store',
    { directory: path },
  );
}
