/**
 * Finds, creates or converts the state of a locked data directory.
 *
 * Versions 0.1.0 and 0.2.0 keep the state in `state/data.mdb`, and this version in `state/tables`. The identity file alone
 * decides which counts. A conversion in either direction first completes the other form and then replaces that file, so
 * after a crash one form is whole, and the other is discarded.
 */
import { mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Hasher, LogSink, Timers } from '@flotilla/ports';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { StoredLmdbState } from '../lmdb-state/stored-state.ts';
import { writeLmdbState } from '../lmdb-state/write-state.ts';
import { DiskStateStore } from '../lsm/disk/disk-state-store.ts';
import { initializeCatalog, readCatalog } from '../lsm/disk/lmdb-catalog.ts';
import { StoppedTables } from '../lsm/disk/stopped-tables.ts';
import type { LsmTuning } from '../lsm/tuning.ts';
import type { StateSizes } from '../memory-budget.ts';
import type { Stored } from '../memtable/table-stack.ts';
import { requireSpaceForEnvironment } from './conversion-space.ts';
import { DataDirectoryError, notConverted } from './errors.ts';
import { type IdentityFile, ifInitialized, readIdentity, writeIdentity } from './identity.ts';
import { pathExists } from './path-exists.ts';
import {
  type CheckedEnvironment,
  LMDB_STATE,
  openEnvironment,
  openOrExplain,
  PAGE_BYTES,
  TABLES,
  writeSentinel,
} from './sentinel.ts';
import { syncDirectory } from './sync-directory.ts';
import { refuseTables } from './unnamed-tables.ts';

const COMMIT_BYTES = 16 * 1024 * 1024;
const PROGRESS_MS = 5_000;

/** `total` can be an overestimate. */
export type ConversionProgress = (records: number, total: number) => void;

type StoredState = Stored & { readonly recordCount: number };

export interface OpenStateOptions {
  readonly stateSizes?: StateSizes | undefined;
  readonly timers: Timers;
  readonly hasher: Hasher;
  readonly log?: LogSink | undefined;
  readonly stateTuning?: Partial<LsmTuning> | undefined;
}

/** Throws `DataDirectoryError` unless the state exists where it must, belongs to the identity and can be opened. */
export async function checkState(path: string, file: IdentityFile | undefined): Promise<void> {
  if (file?.state === 'established') {
    await withEnvironment(path, file.hasLmdbState === true ? LMDB_STATE : TABLES, file, () => {});
    return;
  }
  // A directory that is not established must not have commits in either form.
  for (const name of [LMDB_STATE, TABLES] as const)
    if (pathExists(join(path, name, 'data.mdb'))) await withEnvironment(path, name, file, () => {});
  refuseTables(path);
}

/** Returns the environment of the catalog, and adds it to `opened`. The log must have been converted. */
export async function openState(
  path: string,
  file: IdentityFile,
  options: OpenStateOptions,
  opened: LmdbEnvironment[],
): Promise<CheckedEnvironment> {
  const { identity, state } = file;
  // A killed process may have replaced the identity file without making that durable.
  await syncDirectory(path);
  if (file.hasLmdbState === true) {
    await removeTables(path);
    await convert(path, { identity, state }, () => convertToTables(path, file, options));
  }
  await removeLmdbState(path);
  return state === 'established'
    ? openEnvironment(path, TABLES, file, opened)
    : createTables(path, file, opened);
}

/** Calls `use` with the state in whichever form counts, and changes nothing. */
export function withStoredState<T>(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  use: (stored: StoredState) => Promise<T>,
): Promise<T> {
  if (file.state !== 'established')
    return checkState(path, ifInitialized(file)).then(() =>
      use({ get: () => undefined, walk: () => {}, recordCount: 0 }),
    );
  if (file.hasLmdbState === true)
    return withEnvironment(path, LMDB_STATE, file, (environment) =>
      use(storedLmdbState(path, environment, hasher)),
    );
  return withEnvironment(path, TABLES, file, async (environment) => {
    const tables = openOrExplain(
      path,
      TABLES,
      () => new StoppedTables(environment.path, readCatalog(environment.pages())),
    );
    try {
      return await use(tables);
    } finally {
      tables.close();
    }
  });
}

/** Returns the new identity file. `checkState` must have passed. */
export async function convertToLmdbState(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  onProgress: ConversionProgress,
): Promise<IdentityFile> {
  const former = { ...file, hasLmdbState: true };
  await removeLmdbState(path);
  await convert(path, former, () =>
    withStoredState(path, file, hasher, async (stored) => {
      const environment = new LmdbEnvironment(join(path, LMDB_STATE), PAGE_BYTES);
      try {
        await writeLmdbState(environment, hasher, stored, (records) =>
          onProgress(records, stored.recordCount),
        );
        await writeSentinel({ environment, meta: environment.table('meta') }, former);
      } finally {
        await environment.close();
      }
    }),
  );
  return former;
}

/** Calls `write` for the form that `target` names if there is a state, and then makes that form count. */
async function convert(path: string, target: IdentityFile, write: () => Promise<void>): Promise<void> {
  const isToLmdb = target.hasLmdbState === true;
  try {
    if (target.state === 'established') {
      await requireSpaceForEnvironment(join(path, LMDB_STATE));
      await write();
    }
    await writeIdentity(path, target);
  } catch (error) {
    const failure = error instanceof DataDirectoryError ? error : await notConverted(path, 'state', error);
    // If only the last sync failed, a crash could leave either identity file, so both forms must stay.
    if ((await readIdentity(path))?.hasLmdbState !== isToLmdb)
      await (isToLmdb ? removeLmdbState(path) : removeTables(path));
    throw failure;
  }
}

export async function removeTables(path: string): Promise<void> {
  await rm(join(path, TABLES), { recursive: true, force: true });
}

async function removeLmdbState(path: string): Promise<void> {
  // `compaction` holds the unfinished copy of a compaction.
  for (const name of ['data.mdb', 'lock.mdb', 'compaction'])
    await rm(join(path, LMDB_STATE, name), { recursive: true, force: true });
}

async function createTables(
  path: string,
  file: IdentityFile,
  opened: LmdbEnvironment[],
): Promise<CheckedEnvironment> {
  mkdirSync(join(path, TABLES), { recursive: true, mode: 0o700 });
  const checked = openEnvironment(path, TABLES, { ...file, state: 'establishing' }, opened);
  await initializeCatalog(checked.environment);
  for (const directory of [join(path, LMDB_STATE), path]) await syncDirectory(directory);
  return checked;
}

function convertToTables(path: string, file: IdentityFile, options: OpenStateOptions): Promise<void> {
  return withEnvironment(path, LMDB_STATE, file, async (environment) => {
    const source = storedLmdbState(path, environment, options.hasher);
    const opened: LmdbEnvironment[] = [];
    try {
      const target = await createTables(path, file, opened);
      await writeSentinel(target, { identity: file.identity, state: 'established' });
      await copyRecords(source, opened.pop() as LmdbEnvironment, options);
    } finally {
      await opened.pop()?.close();
    }
  });
}

/** Closes the environment. */
async function copyRecords(
  source: StoredLmdbState,
  environment: LmdbEnvironment,
  { timers, log, stateSizes, stateTuning }: OpenStateOptions,
): Promise<void> {
  // A running store waits for disk space, but a conversion gives up.
  let giveUp: (why: unknown) => void;
  const jobFailure = new Promise<never>((_resolve, reject) => {
    giveUp = reject;
  });
  jobFailure.catch(() => {});
  const store = new DiskStateStore(environment, {
    timers,
    tuning: stateTuning,
    log: { log: (_level, _event, { why }) => giveUp(why) },
    sizes: stateSizes,
  });
  const commit = (): Promise<void> =>
    Promise.race([
      jobFailure,
      new Promise<void>((resolve, reject) =>
        store.commit((failure) => (failure ? reject(failure) : resolve()), 'soon'),
      ),
    ]);
  try {
    const total = source.recordCount;
    log?.log('info', 'state-conversion-started', { total });
    let [records, corrupt, bytes] = [0, 0, 0];
    let loggedAtMs = performance.now();
    for (const item of source.items()) {
      if ('corrupt' in item) {
        store.markCorrupt(item.corrupt);
        corrupt++;
        continue;
      }
      store.put(item.key, item.value);
      records++;
      bytes += item.key.length + item.value.length;
      if (bytes < COMMIT_BYTES) continue;
      bytes = 0;
      await commit();
      if (performance.now() - loggedAtMs < PROGRESS_MS) continue;
      loggedAtMs = performance.now();
      log?.log('info', 'state-conversion-progress', { records, total });
    }
    await commit();
    log?.log(corrupt === 0 ? 'info' : 'warn', 'state-converted', { records, corrupt });
  } finally {
    await store.close();
  }
}

function storedLmdbState(path: string, environment: LmdbEnvironment, hasher: Hasher): StoredLmdbState {
  return openOrExplain(path, LMDB_STATE, () => new StoredLmdbState(environment.pages(), hasher));
}

export async function withEnvironment<T>(
  path: string,
  name: typeof LMDB_STATE | typeof TABLES,
  file: IdentityFile | undefined,
  use: (environment: LmdbEnvironment) => Promise<T> | T,
): Promise<T> {
  const opened: LmdbEnvironment[] = [];
  try {
    return await use(openEnvironment(path, name, file, opened).environment);
  } finally {
    for (const environment of opened) await environment.close();
  }
}
