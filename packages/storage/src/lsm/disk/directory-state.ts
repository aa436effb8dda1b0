import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Timers } from '@flotilla/ports';
import { syncDirectory } from '../../datadir/sync-directory.ts';
import { WorkerRunner } from '../jobs/worker-runner.ts';
import { type LsmOptions, LsmStateStore } from '../lsm-state-store.ts';
import { Catalog } from '../tree/catalog.ts';
import { DirectoryFiles } from './directory-files.ts';
import { LmdbCatalog } from './lmdb-catalog.ts';

/** A state whose tables and catalog share one directory. */
export interface DirectoryState {
  readonly store: LsmStateStore;
  /** Writes what was committed; what is not committed is dropped. */
  close(): Promise<void>;
}

/** Creates an empty state in a new directory. Opening never does, so a lost catalog cannot pass for an empty state. */
export async function createDirectoryState(path: string, timers: Timers): Promise<void> {
  mkdirSync(path, { mode: 0o700 });
  const catalog = LmdbCatalog.create(path, timers);
  try {
    await new Promise<void>((resolve, reject) =>
      Catalog.create(catalog, (failure) => (failure === undefined ? resolve() : reject(failure))),
    );
  } finally {
    await catalog.close();
  }
  await syncDirectory(path);
  await syncDirectory(dirname(path));
}

/** Rejects with `CorruptionError` if the catalog is corrupt. Tables are verified as they are read. */
export async function openDirectoryState(
  path: string,
  options: Omit<LsmOptions, 'files' | 'catalog' | 'runner'>,
): Promise<DirectoryState> {
  const catalog = LmdbCatalog.open(path, options.timers);
  const runner = new WorkerRunner(path);
  const closeParts = async (): Promise<void> => {
    await runner.close();
    await catalog.close();
  };
  try {
    const store = new LsmStateStore({ ...options, files: new DirectoryFiles(path), catalog, runner });
    return { store, close: () => new Promise<void>((resolve) => store.close(resolve)).then(closeParts) };
  } catch (error) {
    await closeParts();
    throw error;
  }
}
