import type { Hasher, LogReader, SalvagedState, StateStore, Timers } from '@flotilla/ports';
import { withLmdbLogs, withLmdbState } from '../legacy/read-offline.ts';
import { StoppedTables } from '../lsm/disk/stopped-tables.ts';
import { readOnlyStore } from '../memtable/read-only-store.ts';
import type { Stored } from '../memtable/table-stack.ts';
import type { StoredLog } from '../stored-log.ts';
import { StoredLogReader } from '../stored-log-reader.ts';
import { storedLogs } from '../wal/stored-logs.ts';
import { DataLock } from './data-lock.ts';
import {
  type IdentityFile,
  ifInitialized,
  requireIdentity,
  requireIdentityFile,
  type StoreIdentity,
} from './identity.ts';
import { readOwnLog, refuseUsedLog, segmentedLogPath } from './log-directory.ts';
import { checkState, withStoredTables } from './state-directory.ts';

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
  const lock = await DataLock.takeForReading(path);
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

/** Calls `use` with the logs in whichever format counts, and changes nothing. */
async function withStoredLogs<T>(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  use: (logs: readonly StoredLog[]) => Promise<T>,
): Promise<T> {
  if (file.state !== 'established') {
    await refuseUsedLog(path, file, hasher);
    return use([]);
  }
  if (file.hasLmdbLog === true) return withLmdbLogs(path, file, hasher, use);
  return use(storedLogs(segmentedLogPath(path), readOwnLog(path, file.identity, hasher), hasher));
}

/** Calls `use` with the state in whichever format counts, and changes nothing. */
async function withStoredState<T>(
  path: string,
  file: IdentityFile,
  hasher: Hasher,
  use: (stored: Stored) => Promise<T>,
): Promise<T> {
  if (file.state !== 'established') {
    await checkState(path, ifInitialized(file));
    return use({ get: () => undefined, walk: () => {} });
  }
  return file.hasLmdbState === true
    ? withLmdbState(path, file, hasher, use)
    : withStoredTables(path, file, use);
}
