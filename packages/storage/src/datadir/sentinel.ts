import { join } from 'node:path';
import { accessProblemOf, assert, CorruptionError, quote, REBUILD_ADVICE, withPath } from '@flotilla/base';
import { checkDataFile } from '../btree/check-file.ts';
import { Commit } from '../btree/commit.ts';
import { TreeCursor } from '../btree/cursor.ts';
import { PageFile } from '../btree/page-file.ts';
import { commitCounter } from '../lmdb/commit-record.ts';
import { LmdbEnvironment, type LmdbTable } from '../lmdb/environment.ts';
import { checkMetaPages } from '../lmdb/meta-pages.ts';
import { DataDirectoryError } from './errors.ts';
import { decodeIdentity, encodeIdentity, type IdentityFile, type StoreIdentity } from './identity.ts';
import { pathExists } from './path-exists.ts';
import { syncDirectory } from './sync-directory.ts';

/** Checks that the data in a directory belongs to its identity file (rule L7). */

/** The folders that hold an LMDB environment with a sentinel. */
export const LMDB_LOG = 'log';
export const LMDB_STATE = 'state';
export const TABLES = 'state/tables';
type EnvironmentName = typeof LMDB_LOG | typeof LMDB_STATE | typeof TABLES;

/** Independent of the kernel's page size, which can be 64 KiB. Applies only to a new file. */
export const PAGE_BYTES = 4_096;

const SENTINEL_KEY: Uint8Array = new TextEncoder().encode('sentinel');

export interface CheckedEnvironment {
  readonly environment: LmdbEnvironment;
  readonly meta: LmdbTable;
}

export async function writeSentinel(
  { environment, meta }: CheckedEnvironment,
  file: IdentityFile,
): Promise<void> {
  const sentinel = new TextEncoder().encode(encodeIdentity(file));
  const durable = await environment.batch(() => void meta.put(SENTINEL_KEY, sentinel));
  assert(durable, () => `${environment.path}: the sentinel was not stored`);
  // The file must exist from now on, and LMDB does not sync its directory entry.
  await syncDirectory(environment.path);
}

/** Opens one environment and makes sure that its sentinel and the identity file agree. */
export function openEnvironment(
  path: string,
  name: EnvironmentName,
  file: IdentityFile | undefined,
  opened: LmdbEnvironment[],
): CheckedEnvironment {
  const where = join(path, name);
  const established = file?.state === 'established';
  const data = join(where, 'data.mdb');
  let environment: LmdbEnvironment;
  let meta: LmdbTable;
  try {
    if (established && !pathExists(data)) throw noSentinel(where, file.identity);
    if (established) checkDataFile(data, name);
    environment = new LmdbEnvironment(where, PAGE_BYTES);
    opened.push(environment);
    meta = environment.table('meta');
  } catch (cause) {
    throw cause instanceof DataDirectoryError ? cause : unreadable(path, name, cause);
  }
  checkSentinel(path, name, file, sentinelOf(meta));
  // The LMDB log keeps its commit record outside `meta`.
  if (!established && commitCounter(environment.main) !== undefined) throw noIdentity(path, where);
  return { environment, meta };
}

/** Opens and checks an environment for the duration of `use`. */
export async function withEnvironment<T>(
  path: string,
  name: EnvironmentName,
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

/** Like {@link withEnvironment} for the state of an established directory, but without LMDB, which needs write access. */
export async function withPages<T>(
  path: string,
  name: typeof LMDB_STATE | typeof TABLES,
  file: IdentityFile,
  use: (pages: PageFile) => Promise<T>,
): Promise<T> {
  const pages = readOrExplain(path, name, file, (data) => new PageFile(data, checkMetaPages(data), 'r'));
  try {
    checkSentinel(
      path,
      name,
      file,
      openOrExplain(path, name, () => sentinelIn(pages)),
    );
    return await use(pages);
  } finally {
    pages.close();
  }
}

/** Checks the data file of an established environment, and then opens it with `open`. */
export function readOrExplain<T>(
  path: string,
  name: EnvironmentName,
  file: IdentityFile,
  open: (data: string) => T,
): T {
  const data = join(path, name, 'data.mdb');
  try {
    if (!pathExists(data)) throw noSentinel(join(path, name), file.identity);
    checkDataFile(data, name);
    return open(data);
  } catch (cause) {
    throw cause instanceof DataDirectoryError ? cause : unreadable(path, name, cause);
  }
}

/** Converts corruption during `open` to a `DataDirectoryError` with recovery advice. */
export function openOrExplain<Store>(path: string, name: string, open: () => Store): Store {
  try {
    return open();
  } catch (cause) {
    throw cause instanceof CorruptionError ? unreadable(path, name, cause) : cause;
  }
}

export function unreadable(path: string, name: string, cause: unknown): DataDirectoryError {
  return new DataDirectoryError(
    'unreadable',
    accessProblemOf(withPath(cause, join(path, name)))?.text ??
      `${join(path, name)} cannot be opened: ${String(cause)}. Check the disk, the mounts, the permissions and the ` +
        `resource limits, and start the store again. ${REBUILD_ADVICE}`,
    { directory: path, environment: name },
    { cause },
  );
}

export interface Sentinel {
  readonly stored: Uint8Array | undefined;
  /** The table of the sentinel has records. */
  readonly isUsed: boolean;
}

export function sentinelOf(meta: LmdbTable): Sentinel {
  return { stored: meta.get(SENTINEL_KEY), isUsed: meta.getKeysCount({ start: new Uint8Array(1) }) > 0 };
}

export function sentinelIn(pages: PageFile): Sentinel {
  const meta = new Commit(pages).table('meta');
  return { stored: new TreeCursor(pages, meta).get(SENTINEL_KEY), isUsed: meta.entries > 0 };
}

/** Throws `DataDirectoryError` unless the environment holds the data of the store that the identity file names. */
export function checkSentinel(
  path: string,
  name: string,
  file: IdentityFile | undefined,
  { stored, isUsed }: Sentinel,
): void {
  const where = join(path, name);
  if (stored === undefined) {
    if (file?.state === 'established') throw noSentinel(where, file.identity);
    if (isUsed) throw noIdentity(path, where);
    return;
  }
  if (file === undefined) throw noIdentity(path, where);
  const sentinel = decodeIdentity(new TextDecoder().decode(stored));
  if (typeof sentinel === 'string') {
    throw new DataDirectoryError(
      'sentinel-damaged',
      `${where}: the store identity record is invalid: ${sentinel}. Check the disk and the mounts. ${REBUILD_ADVICE}`,
      { directory: path, environment: name },
    );
  }
  checkIncarnation(path, name, sentinel.identity.incarnation, file.identity);
}

export function checkIncarnation(path: string, name: string, found: string, identity: StoreIdentity): void {
  if (found === identity.incarnation) return;
  throw new DataDirectoryError(
    'other-incarnation',
    `${join(path, name)} holds data of incarnation ${found}, but the identity file of ${path} ` +
      `says ${identity.incarnation}. Parts of two data directories were mixed. Check the mounts. ${REBUILD_ADVICE}`,
    { directory: path, environment: name, found, expected: identity.incarnation },
  );
}

export function noSentinel(where: string, identity: StoreIdentity): DataDirectoryError {
  return new DataDirectoryError(
    'sentinel-missing',
    `the directory belongs to store ${quote(identity.storeId)}, but ${where} is empty: its file was lost, zeroed or ` +
      'replaced. Starting could lose votes and acknowledged writes. Check the mounts, and put the original file back ' +
      `if it exists. ${REBUILD_ADVICE}`,
    { environment: where, storeId: identity.storeId, incarnation: identity.incarnation },
  );
}

export function noIdentity(path: string, where: string): DataDirectoryError {
  return new DataDirectoryError(
    'identity-missing',
    `${where} holds data, but ${path} has no identity.json. Check the mounts, and put the original file back ` +
      `if it exists. ${REBUILD_ADVICE}`,
    { directory: path, environment: where },
  );
}
