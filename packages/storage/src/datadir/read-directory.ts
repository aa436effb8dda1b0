import type { Hasher, LogReader, StateStore, Timers } from '@flotilla/ports';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import { LmdbStateStore } from '../state/lmdb-state-store.ts';
import { StoredLogReader } from '../stored-log-reader.ts';
import { DataLock } from './data-lock.ts';
import { requireIdentity, requireIdentityFile, type StoreIdentity } from './identity.ts';
import { withStoredLogs } from './log-directory.ts';
import { openEnvironment, openOrExplain } from './sentinel.ts';

export interface DirectoryContents {
  readonly identity: StoreIdentity;
  readonly logStore: LogReader;
  /** Writes stay in its open transaction, because it rejects commits. */
  readonly stateStore: StateStore;
}

/**
 * Locks the data directory of a stopped store while `use` runs. It refuses what a start would refuse, but changes no
 * data: an LMDB log is not converted, and a torn write stays in its file.
 */
export async function readDataDirectory<T>(
  path: string,
  options: { readonly timers: Timers; readonly hasher: Hasher },
  use: (contents: DirectoryContents) => Promise<T> | T,
): Promise<T> {
  // Taking the lock creates files, so first make sure that this is a data directory.
  await requireIdentity(path);
  const lock = await DataLock.take(path);
  const opened: LmdbEnvironment[] = [];
  let state: LmdbStateStore | undefined;
  try {
    const file = await requireIdentityFile(path);
    const { environment, meta } = openEnvironment(path, 'state', file, opened);
    const stateStore = openOrExplain(
      path,
      'state',
      () => new LmdbStateStore(environment, meta, { ...options, ready: () => false }),
    );
    state = stateStore;
    return await withStoredLogs(path, file, options.hasher, async (logs) => {
      const logStore = new StoredLogReader(logs);
      try {
        return await use({ identity: file.identity, logStore, stateStore });
      } finally {
        logStore.close();
      }
    });
  } finally {
    await (state ?? opened[0])?.close();
    await lock.release();
  }
}
