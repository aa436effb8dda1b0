import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { CorruptionError, groupNameText } from '@flotilla/base';
import type { ReplicaRecord, StateView } from '@flotilla/ports';
import { attempt } from '../attempt.ts';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import { DirectoryFiles } from '../lsm/disk/directory-files.ts';
import { readCatalog } from '../lsm/disk/lmdb-catalog.ts';
import { StoppedTables } from '../lsm/disk/stopped-tables.ts';
import { tablePath } from '../lsm/disk/table-path.ts';
import type { CatalogEntry } from '../lsm/ports.ts';
import { decodeCatalog } from '../lsm/tree/catalog.ts';
import { tablesOf } from '../lsm/tree/version.ts';
import { DataDirectoryError } from './errors.ts';
import { pathExists } from './path-exists.ts';
import { noIdentity, openOrExplain, TABLES } from './sentinel.ts';

/** A start deletes the tables that the catalog does not name. These checks prove that none is needed. */

/** Whether a replica's state includes all entries that its log has dropped. */
export type ReachesLog = (state: Pick<StateView, 'get'>, replica: ReplicaRecord) => boolean;

/** Throws if the directory has tables. A directory that is not established has never written a table. */
export function refuseTables(path: string): void {
  const directory = join(path, TABLES);
  if (pathExists(directory) && new DirectoryFiles(directory).list().length > 0)
    throw noIdentity(path, directory);
}

/** Throws `DataDirectoryError` if there are unnamed tables, and the state is incomplete without them. */
export function checkUnnamedTables(
  path: string,
  environment: LmdbEnvironment,
  replicas: () => readonly ReplicaRecord[],
  reachesLog: ReachesLog | undefined,
): void {
  const directory = environment.path;
  const catalog = openOrExplain(path, TABLES, () => readCatalog(environment.pages()));
  const named = tablesOf([openOrExplain(path, TABLES, () => decodeCatalog(catalog)).version]);
  const unnamed = new DirectoryFiles(directory).list().filter((number) => !named.has(number));
  if (unnamed.length === 0) return;
  const nameOf = (number: number): string => basename(tablePath(directory, number));
  const missing = [...named.values()].find(
    ({ number, bytes }) => statSync(tablePath(directory, number), { throwIfNoEntry: false })?.size !== bytes,
  );
  const why =
    missing === undefined
      ? reachesLog && gapBeforeLog(directory, catalog, replicas(), reachesLog)
      : `${nameOf(missing.number)} is missing or has another size`;
  if (why === undefined) return;
  throw new DataDirectoryError(
    'unreadable',
    `the catalog in ${directory} may be outdated or from another copy: ${why}. Nothing was deleted. Check the disk, ` +
      'and put the latest data.mdb back. To continue with this catalog and have the affected replicas quarantined, ' +
      `move the tables that it does not name to another directory: ${unnamed.map(nameOf).join(' ')}`,
    { directory: path, environment: TABLES },
  );
}

function gapBeforeLog(
  directory: string,
  catalog: readonly CatalogEntry[],
  replicas: readonly ReplicaRecord[],
  reachesLog: ReachesLog,
): string | undefined {
  const state = new StoppedTables(directory, catalog);
  try {
    const behind = attempt(() =>
      replicas.find((replica) => replica.raftId !== 0 && !replica.removed && !reachesLog(state, replica)),
    );
    if (behind instanceof CorruptionError) return behind.message;
    return behind && `the state of group ${groupNameText(behind.group)} is older than its log`;
  } finally {
    state.close();
  }
}
