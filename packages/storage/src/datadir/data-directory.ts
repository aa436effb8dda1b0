import { chmodSync, existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { assert, CorruptionError, type StoreId, Xxh64 } from '@flotilla/base';
import type { DiskSpace, Hasher, Timers } from '@flotilla/ports';
import { checkDataFile } from '../btree/check-file.ts';
import { removeCopyDirectory } from '../compaction/copy-directory.ts';
import { preallocationFreeBytesMin, statePaceMsOf } from '../limits.ts';
import { commitCounter } from '../lmdb/commit-record.ts';
import { LmdbEnvironment, type LmdbTable } from '../lmdb/environment.ts';
import { LmdbLogStore } from '../lmdb-log-store.ts';
import { LmdbStateStore } from '../state/lmdb-state-store.ts';
import { DataLock } from './data-lock.ts';
import { DirectoryHealth } from './directory-health.ts';
import { refuseNetworkFileSystem, SampledDiskSpace } from './disk-space.ts';
import { DataDirectoryError } from './errors.ts';
import {
  decodeIdentity,
  encodeIdentity,
  type IdentityFile,
  INITIAL_STORAGE_FORMAT,
  ifInitialized,
  randomIncarnation,
  readIdentity,
  STORAGE_FORMAT_VERSION,
  type StoreIdentity,
  writeIdentity,
} from './identity.ts';
import { syncDirectory } from './sync-directory.ts';

export interface DirectoryExpectations {
  readonly storeId: StoreId;
  /** Omitted if not known yet. */
  readonly clusterId?: string;
}

export interface DirectoryOptions {
  readonly timers: Timers;
  readonly hasher?: Hasher;
}

/** An open data directory. This process holds its lock until `close`. */
export interface DataDirectory {
  readonly path: string;
  /** Durable from the first open, because bootstrap can refer to it before the directory has a cluster ID. */
  readonly incarnation: string;
  /** Undefined for an uninitialized directory, until `establish`. */
  readonly identity: StoreIdentity | undefined;
  /** Until the directory has an identity, both stores are empty and reject commits. */
  readonly logStore: LmdbLogStore;
  readonly stateStore: LmdbStateStore;
  readonly disk: DiskSpace;
  readonly health: DirectoryHealth;
  /** Durably assigns the identity of an uninitialized directory. May be called only once. */
  establish(clusterId: string): Promise<void>;
  /** Durably raises the storage format of an established directory. Older binaries then refuse to open it. */
  raiseFormat(format: number): Promise<void>;
  /** Durably moves an established directory to the cluster that a recovery has made of its own. */
  changeCluster(clusterId: string): Promise<void>;
  /** Flushes all commits, closes the files and releases the lock. */
  close(): Promise<void>;
}

const SENTINEL_KEY = new TextEncoder().encode('sentinel');

/**
 * Opens or creates the data directory of a store (rules L7 and L14). LMDB silently opens a zeroed or replaced
 * file as an empty database, and a store that starts empty under its old identity could vote twice. The
 * identity is therefore stored in a separate file and, as a sentinel record, in both environments. All three
 * must agree.
 */
export async function openDataDirectory(
  path: string,
  expectations: DirectoryExpectations,
  options: DirectoryOptions,
): Promise<DataDirectory> {
  await prepareDirectory(path);
  refuseNetworkFileSystem(path);
  const lock = await DataLock.take(path);
  const opened: LmdbEnvironment[] = [];
  try {
    const found = await readIdentity(path);
    const file = ifInitialized(found);
    if (file !== undefined) checkIdentity(path, file.identity, expectations);
    const log = openEnvironment(path, 'log', file, opened);
    const state = openEnvironment(path, 'state', file, opened);
    await removeCopyDirectory(state.environment.path);
    // The former process may have renamed a compacted file without making the new name durable.
    await syncDirectory(state.environment.path);
    const own =
      found?.identity.storeId === expectations.storeId
        ? found
        : await markUninitialized(path, expectations.storeId);
    const directory = new OpenDirectory(path, lock, log, state, own, expectations, options);
    if (file?.state === 'establishing') await directory.finishEstablishing(file.identity);
    return directory;
  } catch (error) {
    for (const environment of opened) await environment.close();
    await lock.release();
    throw error;
  }
}

async function markUninitialized(path: string, storeId: StoreId): Promise<IdentityFile> {
  const identity = {
    clusterId: '',
    storeId,
    incarnation: randomIncarnation(),
    formatVersion: INITIAL_STORAGE_FORMAT,
  };
  const file: IdentityFile = { identity, state: 'blank' };
  await writeIdentity(path, file);
  return file;
}

interface CheckedEnvironment {
  readonly environment: LmdbEnvironment;
  readonly meta: LmdbTable;
}

class OpenDirectory implements DataDirectory {
  readonly path: string;
  readonly incarnation: string;
  readonly logStore: LmdbLogStore;
  readonly stateStore: LmdbStateStore;
  readonly disk: SampledDiskSpace;
  readonly health: DirectoryHealth;
  identity: StoreIdentity | undefined;
  readonly #lock: DataLock;
  readonly #environments: readonly CheckedEnvironment[];
  readonly #expectations: DirectoryExpectations;
  #establishing = false;

  constructor(
    path: string,
    lock: DataLock,
    log: CheckedEnvironment,
    state: CheckedEnvironment,
    file: IdentityFile,
    expectations: DirectoryExpectations,
    options: DirectoryOptions,
  ) {
    this.path = path;
    this.incarnation = file.identity.incarnation;
    this.identity = ifInitialized(file)?.identity;
    this.#lock = lock;
    this.#environments = [log, state];
    this.#expectations = expectations;
    const hasher = options.hasher ?? new Xxh64();
    const common = { timers: options.timers, hasher, ready: () => this.identity !== undefined };
    const vacantBytes = (): number => this.disk.vacantBytes();
    const mayGrow = (): boolean => vacantBytes() > preallocationFreeBytesMin;
    const paceMs = statePaceMsOf(expectations.storeId, hasher);
    this.logStore = openOrExplain(
      path,
      'log',
      () => new LmdbLogStore(log.environment, { ...common, mayGrow }),
    );
    this.stateStore = openOrExplain(
      path,
      'state',
      () => new LmdbStateStore(state.environment, state.meta, { ...common, vacantBytes, paceMs }),
    );
    this.health = new DirectoryHealth(path, this.incarnation, () => [
      log.environment,
      this.stateStore.environment,
    ]);
    // Must follow the opening of all tables, because it counts their pages.
    this.disk = new SampledDiskSpace(path, () => this.stateStore.reusableBytes());
  }

  async establish(clusterId: string): Promise<void> {
    assert(this.identity === undefined && !this.#establishing, 'the data directory already has an identity');
    const { storeId } = this.#expectations;
    const { incarnation } = this;
    const identity = { clusterId, storeId, incarnation, formatVersion: INITIAL_STORAGE_FORMAT };
    checkIdentity(this.path, identity, this.#expectations);
    this.#establishing = true;
    await writeIdentity(this.path, { identity, state: 'establishing' });
    await this.finishEstablishing(identity);
  }

  /**
   * Idempotent, because a crash between the two writes of the identity file can leave only some sentinels.
   */
  async finishEstablishing(identity: StoreIdentity): Promise<void> {
    const established: IdentityFile = { identity, state: 'established' };
    const sentinel = new TextEncoder().encode(encodeIdentity(established));
    for (const { environment, meta } of this.#environments) {
      const durable = await environment.batch(() => void meta.put(SENTINEL_KEY, sentinel));
      assert(durable, () => `${environment.path}: the sentinel was not stored`);
      // The file must exist from now on, and LMDB does not sync its directory entry.
      await syncDirectory(environment.path);
    }
    await writeIdentity(this.path, established);
    this.identity = identity;
  }

  async raiseFormat(format: number): Promise<void> {
    assert(this.identity !== undefined, 'cannot raise the format of an uninitialized data directory');
    assert(format <= STORAGE_FORMAT_VERSION, () => `storage format ${format} is not supported`);
    if (format <= this.identity.formatVersion) return;
    const identity = { ...this.identity, formatVersion: format };
    await writeIdentity(this.path, { identity, state: 'established' });
    this.identity = identity;
  }

  async changeCluster(clusterId: string): Promise<void> {
    assert(this.identity !== undefined, 'an uninitialized data directory has no cluster');
    // The sentinels keep the former ID: only their incarnation is compared.
    const identity = { ...this.identity, clusterId };
    await writeIdentity(this.path, { identity, state: 'established' });
    this.identity = identity;
  }

  async close(): Promise<void> {
    this.disk.close();
    try {
      await this.logStore.close();
    } finally {
      try {
        await this.stateStore.close();
      } finally {
        await this.#lock.release();
      }
    }
  }
}

async function prepareDirectory(path: string): Promise<void> {
  const made = mkdirSync(path, { recursive: true, mode: 0o700 });
  if (made !== undefined) {
    // A new directory is durable only once its parent is synced.
    const first = resolve(made);
    for (let at = resolve(path); at.startsWith(first); at = dirname(at)) await syncDirectory(dirname(at));
  }
  if ((statSync(path).mode & 0o077) === 0) return;
  try {
    chmodSync(path, 0o700);
  } catch {
    // A mounted volume may belong to another user, who then controls its permissions.
  }
}

function checkIdentity(path: string, found: StoreIdentity, expected: DirectoryExpectations): void {
  if (found.storeId !== expected.storeId) {
    throw new DataDirectoryError(
      'other-store',
      `${path} belongs to store "${found.storeId}", not to "${expected.storeId}". Start it as ` +
        `"${found.storeId}", or give "${expected.storeId}" a directory of its own`,
      { directory: path, found: found.storeId, expected: expected.storeId },
    );
  }
  if (expected.clusterId !== undefined && found.clusterId !== expected.clusterId) {
    throw new DataDirectoryError(
      'other-cluster',
      `${path} belongs to cluster "${found.clusterId}", not to "${expected.clusterId}". Check the join ` +
        'addresses and the directory; to use this store in the other cluster, give it an empty directory',
      { directory: path, found: found.clusterId, expected: expected.clusterId },
    );
  }
}

/** Opens one environment and makes sure that its sentinel and the identity file agree. */
function openEnvironment(
  path: string,
  name: 'log' | 'state',
  file: IdentityFile | undefined,
  opened: LmdbEnvironment[],
): CheckedEnvironment {
  const where = join(path, name);
  const established = file?.state === 'established';
  const data = join(where, 'data.mdb');
  if (established && !existsSync(data)) throw noSentinel(where, file.identity);
  let environment: LmdbEnvironment;
  let meta: LmdbTable;
  try {
    if (established) checkDataFile(data, name);
    environment = new LmdbEnvironment(where);
    opened.push(environment);
    meta = environment.table('meta');
  } catch (cause) {
    throw cause instanceof DataDirectoryError ? cause : unreadable(path, name, cause);
  }
  checkSentinel(path, name, file, meta);
  // The log keeps its commit record outside `meta`.
  if (!established && commitCounter(environment.main) !== undefined) throw noIdentity(path, where);
  return { environment, meta };
}

/** Converts corruption during `open` to a `DataDirectoryError` with recovery advice. */
function openOrExplain<Store>(path: string, name: string, open: () => Store): Store {
  try {
    return open();
  } catch (cause) {
    throw cause instanceof CorruptionError ? unreadable(path, name, cause) : cause;
  }
}

function unreadable(path: string, name: string, cause: unknown): DataDirectoryError {
  return new DataDirectoryError(
    'unreadable',
    `${join(path, name)} cannot be opened: ${String(cause)}. If the data is corrupt, move ${path} away: ` +
      'the store then starts empty and its replicas are rebuilt from the other stores',
    { directory: path, environment: name },
    { cause },
  );
}

/** Throws `DataDirectoryError` unless the environment holds the data of the store that the identity file names. */
export function checkSentinel(
  path: string,
  name: string,
  file: IdentityFile | undefined,
  meta: LmdbTable,
): void {
  const where = join(path, name);
  const stored = meta.get(SENTINEL_KEY);
  if (stored === undefined) {
    if (file?.state === 'established') throw noSentinel(where, file.identity);
    const used = meta.getKeysCount({ start: new Uint8Array(1) }) > 0;
    if (used) throw noIdentity(path, where);
    return;
  }
  if (file === undefined) throw noIdentity(path, where);
  const sentinel = decodeIdentity(new TextDecoder().decode(stored));
  if (typeof sentinel === 'string') {
    throw new DataDirectoryError(
      'sentinel-damaged',
      `${where}: the store identity record is invalid: ${sentinel}. Move ` +
        `${path} away: the store then starts empty and its replicas are rebuilt from the other stores`,
      { directory: path, environment: name },
    );
  }
  if (sentinel.identity.incarnation !== file.identity.incarnation) {
    throw new DataDirectoryError(
      'other-incarnation',
      `${where} holds data of incarnation ${sentinel.identity.incarnation}, but the identity file of ${path} ` +
        `says ${file.identity.incarnation}. Parts of two data directories were mixed. Check the mounts, or move ` +
        'the whole directory away: the store then starts empty and its replicas are rebuilt from the other stores',
      {
        directory: path,
        environment: name,
        found: sentinel.identity.incarnation,
        expected: file.identity.incarnation,
      },
    );
  }
}

export function noSentinel(where: string, identity: StoreIdentity): DataDirectoryError {
  return new DataDirectoryError(
    'sentinel-missing',
    `the directory belongs to store "${identity.storeId}", but ${where} is empty: its file was lost, zeroed or ` +
      'replaced. Starting could lose votes and acknowledged writes. Move the ' +
      'whole directory away: the store then starts empty and its replicas are rebuilt from the other stores',
    { environment: where, storeId: identity.storeId, incarnation: identity.incarnation },
  );
}

function noIdentity(path: string, where: string): DataDirectoryError {
  return new DataDirectoryError(
    'identity-missing',
    `${where} holds data, but ${path} has no identity.json. Move the whole directory away: ` +
      'the store then starts empty and its replicas are rebuilt from the other stores',
    { directory: path, environment: where },
  );
}
