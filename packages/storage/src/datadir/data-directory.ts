import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import {
  assert,
  KEEP_PROCESSES_ADVICE,
  LIBRARY_CLUSTER_PREFIX,
  quote,
  type StoreId,
  withPath,
  Xxh64,
} from '@flotilla/base';
import type { DiskSpace, Hasher, LogSink, Timers } from '@flotilla/ports';
import { convertLog, finishConversion } from '../legacy/convert.ts';
import { ingestedBytesOf, statePaceMsOf } from '../limits.ts';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import { DiskStateStore } from '../lsm/disk/disk-state-store.ts';
import { workerFile } from '../lsm/jobs/job-thread.ts';
import type { LsmTuning } from '../lsm/tuning.ts';
import { fixedStateSizes, type StateSizes } from '../memory-budget.ts';
import type { RecoveredLog } from '../wal/recovery.ts';
import { SegmentedLogStore } from '../wal/segmented-log-store.ts';
import { DataLock } from './data-lock.ts';
import { DirectoryHealth } from './directory-health.ts';
import { DiskReserve, makeRoomToStart } from './disk-reserve.ts';
import { refuseNetworkFileSystem } from './disk-space.ts';
import { DataDirectoryError } from './errors.ts';
import {
  type IdentityFile,
  INITIAL_STORAGE_FORMAT,
  ifInitialized,
  randomIncarnation,
  readIdentity,
  STORAGE_FORMAT_VERSION,
  type StoreIdentity,
  writeIdentity,
} from './identity.ts';
import { ignoreInGit } from './ignored-directory.ts';
import {
  ensureEmptyLog,
  logSpaceOptions,
  openLog,
  refuseUsedLog,
  replicasIn,
  segmentedLogPath,
} from './log-directory.ts';
import { type CheckedEnvironment, openOrExplain, TABLES, writeSentinel } from './sentinel.ts';
import { checkState, openState } from './state-directory.ts';
import { syncDirectory } from './sync-directory.ts';
import { checkUnnamedTables, type ReachesLog } from './unnamed-tables.ts';

export interface DirectoryExpectations {
  readonly storeId: StoreId;
  /** Omitted if not known yet. */
  readonly clusterId?: string;
  /** Whether a node of the Raft library opens the directory, instead of a store. */
  readonly isLibrary?: boolean;
}

export interface DirectoryOptions {
  readonly timers: Timers;
  readonly hasher?: Hasher;
  /** Receives the progress of a conversion, and warnings from recovery and from background work. */
  readonly log?: LogSink;
  /** The size of log segments, a multiple of 4 KiB. Default: 16 MiB. */
  readonly segmentBytes?: number;
  /** From `stateSizesOf`. */
  readonly stateSizes?: StateSizes;
  /** For the cache of recent log entries. */
  readonly entryCacheBytes?: number;
  /** Overrides the sizes of tables and the merge policy. */
  readonly stateTuning?: Partial<LsmTuning>;
  /**
   * Tells whether a state is recent enough for its log. Without it, an outdated catalog is recognized only if one of
   * its tables is gone.
   */
  readonly reachesLog?: ReachesLog;
}

/** An open data directory. This process holds its lock until `close`. */
export interface DataDirectory {
  readonly path: string;
  /** Durable from the first open, because bootstrap can refer to it before the directory has a cluster ID. */
  readonly incarnation: string;
  /** Undefined for an uninitialized directory, until `establish`. */
  readonly identity: StoreIdentity | undefined;
  /** Until the directory has an identity, both stores are empty and reject commits. */
  readonly logStore: SegmentedLogStore;
  readonly stateStore: DiskStateStore;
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

/**
 * Opens or creates the data directory of a store (rules L7 and L14). LMDB silently opens a zeroed or replaced
 * file as an empty database, and a store that starts empty under its old identity could vote twice. The
 * identity is therefore stored in a separate file, as a sentinel record in the state, and in the header of
 * each log segment. All must agree.
 */
export async function openDataDirectory(
  path: string,
  expectations: DirectoryExpectations,
  options: DirectoryOptions,
): Promise<DataDirectory> {
  // Fails before anything is created.
  workerFile();
  await prepareDirectory(path);
  refuseNetworkFileSystem(path);
  makeRoomToStart(path);
  const lock = await DataLock.take(path);
  const opened: LmdbEnvironment[] = [];
  try {
    const found = await readIdentity(path);
    const file = ifInitialized(found);
    if (file !== undefined) checkIdentity(path, file.identity, expectations);
    await checkState(path, file);
    const hasher = options.hasher ?? new Xxh64();
    if (file?.state !== 'established') await refuseUsedLog(path, file, hasher);
    const own =
      found?.identity.storeId === expectations.storeId
        ? found
        : await markUninitialized(path, expectations.storeId);
    const complete = { ...options, hasher };
    if (own.state !== 'established') await ensureEmptyLog(path, own.identity, complete);
    await convertLog(path, own, complete);
    const log = await openLog(path, own.identity, complete);
    await finishConversion(path, own, complete);
    const state = await openState(path, own, opened);
    checkUnnamedTables(path, state.environment, () => replicasIn(log), options.reachesLog);
    const directory = new OpenDirectory(path, lock, log, state, own, expectations, complete);
    if (file?.state === 'establishing') await directory.finishEstablishing(file.identity);
    return directory;
  } catch (error) {
    for (const environment of opened) await environment.close();
    await lock.release();
    throw withPath(error, path);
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

class OpenDirectory implements DataDirectory {
  readonly path: string;
  readonly incarnation: string;
  readonly logStore: SegmentedLogStore;
  readonly stateStore: DiskStateStore;
  readonly disk: DiskReserve;
  readonly health: DirectoryHealth;
  identity: StoreIdentity | undefined;
  readonly #lock: DataLock;
  readonly #state: CheckedEnvironment;
  readonly #expectations: DirectoryExpectations;
  #establishing = false;

  constructor(
    path: string,
    lock: DataLock,
    log: RecoveredLog,
    state: CheckedEnvironment,
    file: IdentityFile,
    expectations: DirectoryExpectations,
    options: DirectoryOptions & { readonly hasher: Hasher },
  ) {
    this.path = path;
    this.incarnation = file.identity.incarnation;
    this.identity = ifInitialized(file)?.identity;
    this.#lock = lock;
    this.#state = state;
    this.#expectations = expectations;
    const { timers, hasher, segmentBytes } = options;
    const space = new DiskReserve(path);
    this.disk = space;
    const common = { timers, hasher, space, ready: () => this.identity !== undefined };
    const vacantBytes = (): number => space.freeBytes();
    const paceMs = statePaceMsOf(expectations.storeId, hasher);
    const sizes = { ingestedBytes: ingestedBytesOf(paceMs), ...(options.stateSizes ?? fixedStateSizes) };
    const stateOptions = { ...common, log: options.log, vacantBytes, paceMs, sizes };
    const storageFormat = (): number => this.identity?.formatVersion ?? INITIAL_STORAGE_FORMAT;
    try {
      this.stateStore = openOrExplain(
        path,
        TABLES,
        () =>
          new DiskStateStore(state.environment, {
            ...stateOptions,
            storageFormat,
            tuning: options.stateTuning,
          }),
      );
      const logOptions = {
        ...common,
        ...logSpaceOptions(space),
        segmentBytes,
        cacheBytesMax: options.entryCacheBytes,
      };
      this.logStore = new SegmentedLogStore(segmentedLogPath(path), log, logOptions);
    } catch (error) {
      space.close();
      throw error;
    }
    space.start(
      () => this.stateStore.stats().tableBytes,
      () => this.stateStore.freeSpace(),
    );
    this.health = new DirectoryHealth(path, this.incarnation, this.logStore, this.stateStore);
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
   * Writes the sentinel and the final identity file. Idempotent, because a crash between the two writes of the
   * identity file may or may not leave the sentinel.
   */
  async finishEstablishing(identity: StoreIdentity): Promise<void> {
    const established: IdentityFile = { identity, state: 'established' };
    await writeSentinel(this.#state, established);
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
    await this.disk.settled();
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
  ignoreInGit(path);
  if ((statSync(path).mode & 0o077) === 0) return;
  try {
    chmodSync(path, 0o700);
  } catch {
    // A mounted volume may belong to another user, who then controls its permissions.
  }
}

function checkIdentity(path: string, found: StoreIdentity, expected: DirectoryExpectations): void {
  // The library puts a mark and a colon before the ID of a directory that must not serve.
  const isLibrary = found.clusterId.replace(/^[a-z]+:/, '').startsWith(LIBRARY_CLUSTER_PREFIX);
  if (isLibrary !== (expected.isLibrary === true)) {
    const kinds = ['a store', 'a node of flotilla/raft'];
    const [owner, opener] = isLibrary ? kinds.reverse() : kinds;
    throw new DataDirectoryError(
      'other-store',
      `${path} belongs to ${owner}, so ${opener} cannot use it. Choose another directory`,
      { directory: path, found: found.storeId, expected: expected.storeId },
    );
  }
  if (found.storeId !== expected.storeId) {
    throw new DataDirectoryError(
      'other-store',
      `${path} belongs to store ${quote(found.storeId)}, not to ${quote(expected.storeId)}. Start it as ` +
        `${quote(found.storeId)}, or give ${quote(expected.storeId)} a directory of its own`,
      { directory: path, found: found.storeId, expected: expected.storeId },
    );
  }
  if (expected.clusterId !== undefined && found.clusterId !== expected.clusterId) {
    throw new DataDirectoryError(
      'other-cluster',
      `${path} belongs to cluster ${quote(found.clusterId)}, not to ${quote(expected.clusterId)}. Check the join ` +
        'addresses and the directory. To use this store in the other cluster, first drain it from its own and confirm ' +
        `that the other stores have a quorum; then give it an empty directory. ${KEEP_PROCESSES_ADVICE}`,
      { directory: path, found: found.clusterId, expected: expected.clusterId },
    );
  }
}
