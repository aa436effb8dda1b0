import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import { initializeCatalog, readCatalog } from '../lsm/disk/lmdb-catalog.ts';
import { StoppedTables } from '../lsm/disk/stopped-tables.ts';
import type { Stored } from '../memtable/table-stack.ts';
import { checkTablesReadable } from './access-check.ts';
import type { IdentityFile } from './identity.ts';
import { pathExists } from './path-exists.ts';
import {
  type CheckedEnvironment,
  LMDB_STATE,
  openEnvironment,
  openOrExplain,
  TABLES,
  withEnvironment,
  withPages,
} from './sentinel.ts';
import { syncDirectory } from './sync-directory.ts';
import { refuseTables } from './unnamed-tables.ts';

/** Checks, creates and opens the sorted tables of a locked data directory. */

/** Throws `DataDirectoryError` unless the state exists where it must, belongs to the identity and can be opened. */
export async function checkState(path: string, file: IdentityFile | undefined): Promise<void> {
  if (file?.state === 'established') {
    await withEnvironment(path, file.hasLmdbState === true ? LMDB_STATE : TABLES, file, () => {});
    if (file.hasLmdbState !== true) checkTablesReadable(path);
    return;
  }
  // A directory that is not established must not have commits in either form.
  for (const name of [LMDB_STATE, TABLES] as const)
    if (pathExists(join(path, name, 'data.mdb'))) await withEnvironment(path, name, file, () => {});
  refuseTables(path);
}

/** Returns the environment of the catalog, and adds it to `opened`. The directory must have been converted. */
export async function openState(
  path: string,
  file: IdentityFile,
  opened: LmdbEnvironment[],
): Promise<CheckedEnvironment> {
  return file.state === 'established'
    ? openEnvironment(path, TABLES, file, opened)
    : createTables(path, file, opened);
}

/** Calls `use` with the sorted tables of an established directory, and changes nothing. */
export function withStoredTables<T>(
  path: string,
  file: IdentityFile,
  use: (stored: Stored) => Promise<T>,
): Promise<T> {
  return withPages(path, TABLES, file, async (pages) => {
    checkTablesReadable(path);
    const tables = openOrExplain(
      path,
      TABLES,
      () => new StoppedTables(join(path, TABLES), readCatalog(pages)),
    );
    try {
      return await use(tables);
    } finally {
      tables.close();
    }
  });
}

export async function createTables(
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
