import type { Hasher, LogReader, SalvagedState, StateStore, Timers } from '@flotilla/ports';
import { StoppedTables } from '../lsm/disk/stopped-tables.ts';
import { readOnlyStore } from '../memtable/read-only-store.ts';
import { StoredLogReader } from '../stored-log-reader.ts';
import { DataLock } from './data-lock.ts';
import { requireIdentity, requireIdentityFile, type StoreIdentity } from './identity.ts';
import { withStoredLogs } from './log-directory.ts';
import { withStoredState } from './state-directory.ts';

export interface DirectoryContents {
  readonly identity: StoreIdentity;
  readonly logStore: LogReader;
  /** Writes stay in its open transaction, because it rejects commits. */
  readonly stateStore: StateStore;
  /** Undefined for the state of versions 0.1.0 and 0.2.0. */
  readonly salvage?: (() => SalvagedState) | undefined;
}

/**
 * Locks the data directory of a stopped store while `use` runs. It refuses what a start would refuse, but changes no
 * data: nothing is converted or merged, and a torn write stays in its file.
 */
export async function readDataDirectory<T>(
  path: string,
  options: { readonly timers: Timers; readonly hasher: Hasher },
  use: (contents: DirectoryContents) => Promise<T> | T,
): Promise<T> {
  // Taking the lock creates files, so first make sure that this is a data directory.
  await requireIdentity(path);
  const lock = await DataLock.take(path);
  try {
    const file = await requireIdentityFile(path);
    return await withStoredState(path, file, options.hasher, (stored) =>
      withStoredLogs(path, file, options.hasher, async (logs) => {
        const logStore = new StoredLogReader(logs);
        try {
          return await use({
            identity: file.identity,
            logStore,
            stateStore: readOnlyStore(stored, options.timers),
            salvage: stored instanceof StoppedTables ? () => stored.salvage(options.timers) : undefined,
          });
        } finally {
          logStore.close();
        }
      }),
    );
  } finally {
    await lock.release();
  }
}
