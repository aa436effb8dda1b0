/**
 * The files of earlier versions: the log in `log/data.mdb` (0.1.0), and the state in `state/data.mdb` (0.1.0 and 0.2.0).
 *
 * The identity file alone decides which form counts. A conversion first completes the new form and
 * then replaces that file, so after a crash one form is whole, and the other is discarded.
 */
import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Hasher } from '@flotilla/ports';
import type { PageFile } from '../btree/page-file.ts';
import { pathExists } from '../datadir/path-exists.ts';
import { LMDB_LOG, LMDB_STATE, openOrExplain, TABLES } from '../datadir/sentinel.ts';
import { syncDirectory } from '../datadir/sync-directory.ts';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import type { StoredLog } from '../stored-log.ts';
import { logTablesOf, recoverLmdbLogs } from './log/recovery.ts';
import { StoredLmdbState } from './state/stored-state.ts';

export function lmdbLogs(
  path: string,
  environment: Pick<LmdbEnvironment, 'table'>,
  hasher: Hasher,
): StoredLog[] {
  return openOrExplain(path, LMDB_LOG, () => recoverLmdbLogs(hasher, logTablesOf(environment)));
}

export function storedLmdbState(path: string, pages: PageFile, hasher: Hasher): StoredLmdbState {
  return openOrExplain(path, LMDB_STATE, () => new StoredLmdbState(pages, hasher));
}

export async function removeLmdbLog(directory: string): Promise<void> {
  const path = join(directory, LMDB_LOG);
  if (!pathExists(path)) return;
  for (const name of ['data.mdb', 'lock.mdb']) await rm(join(path, name), { force: true });
  await syncDirectory(path);
  // The folder stays if it is a mount point or a link, or holds files of the operator.
  await rmdir(path).catch(() => undefined);
}

export async function removeTables(path: string): Promise<void> {
  await rm(join(path, TABLES), { recursive: true, force: true });
}

export async function removeLmdbState(path: string): Promise<void> {
  // `compaction` holds the unfinished copy of a compaction.
  for (const name of ['data.mdb', 'lock.mdb', 'compaction'])
    await rm(join(path, LMDB_STATE, name), { recursive: true, force: true });
}
