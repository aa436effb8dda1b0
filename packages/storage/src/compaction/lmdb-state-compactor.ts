import { lstat, open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert, CorruptionError, formatBytes } from '@flotilla/base';
import type {
  CompactionFailure,
  CompactionProgress,
  Hasher,
  StateCompactor,
  StateFileUsage,
  Timers,
} from '@flotilla/ports';
import { syncDirectory } from '../datadir/sync-directory.ts';
import { compactionLimits, statePauseMs, storageTuning } from '../limits.ts';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import type { LmdbWriter, WriterWork } from '../lmdb/writer.ts';
import type { LmdbStateSnapshot } from '../state/lmdb-state-snapshot.ts';
import { type StateTable, type StateVersion, stateTables } from '../state/state-version.ts';
import { copyDirectoryOf, removeCopyDirectory } from './copy-directory.ts';
import { StateCopy } from './state-copy.ts';

/** What a compaction needs from the open state file. */
export interface CompactionSource {
  readonly hasher: Hasher;
  readonly timers: Timers;
  readonly writer: Pick<LmdbWriter<WriterWork>, 'whilePaused' | 'fail' | 'hasQueue'>;
  readonly vacantBytes: () => number;
  readonly environment: () => LmdbEnvironment;
  readonly version: () => StateVersion;
  /** Returns a test for whether all ranges that are released so far have been deleted. */
  readonly watchReleases: () => () => boolean;
  /** Continues with an equal file. Returns the snapshots that still read the former one. */
  readonly switchTo: (environment: LmdbEnvironment) => readonly LmdbStateSnapshot[];
}

type OnProgress = (progress: CompactionProgress) => void;

class NoSpaceError extends Error {}

/**
 * Copies the state into a new file and renames that over the old one (decision 77). The steps of the copy alternate with
 * the transactions of the state file, and the last step includes the rename.
 */
export class LmdbStateCompactor implements StateCompactor {
  readonly #source: CompactionSource;
  #running: Promise<void> | undefined;
  #copy: StateCopy | undefined;
  #replacedBytes = 0;
  #isClosed = false;

  constructor(source: CompactionSource) {
    this.#source = source;
  }

  /** The size of a replaced file that is still open. It is released as soon as the disk needs the space. */
  get replacedBytes(): number {
    return this.#replacedBytes;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  usage(): StateFileUsage {
    const fileBytes = this.#source.environment().file.usedBytes;
    const roomBytes = Math.max(0, this.#source.vacantBytes() - compactionLimits.reserveBytes);
    return { fileBytes, freeBytes: Math.min(this.#idleBytes(), fileBytes), roomBytes };
  }

  #idleBytes(): number {
    try {
      return this.#source.environment().idleBytes();
    } catch {
      // LMDB cannot count the pages of a corrupt file. Reads and checkpoints report the corruption.
      return 0;
    }
  }

  compact(onProgress: OnProgress, done: (failure: CompactionFailure | undefined) => void): void {
    assert(this.#running === undefined, 'a compaction is already running');
    const finish = (failure: CompactionFailure | undefined): void => {
      this.#running = undefined;
      done(failure);
    };
    this.#running = this.#compact(onProgress).then(
      () => finish(undefined),
      (cause: unknown) => finish(failureOf(cause)),
    );
  }

  /** Must be called for every write to a table of the state file. */
  changed(table: StateTable, key: Uint8Array, value: Uint8Array | undefined): void {
    this.#copy?.changed(table, key, value);
  }

  /** Abandons a copy in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
  }

  async #compact(onProgress: OnProgress): Promise<void> {
    const former = this.#source.environment();
    const dataPath = join(former.path, 'data.mdb');
    if ((await lstat(dataPath)).isSymbolicLink())
      throw new Error(`${dataPath} is a symbolic link; link the directory instead`);
    onProgress({ phase: 'waiting', done: 0, total: 0, copiedBytes: 0 });
    for (const areDeleted = this.#source.watchReleases(); !areDeleted(); this.#checkOpen())
      await sleep(compactionLimits.pollMs);
    const { fileBytes, freeBytes } = this.usage();
    this.#checkSpace(fileBytes - freeBytes);
    // Closing the last descriptor of a replaced file frees its blocks, which must not block the event loop.
    const lastDescriptor = await open(dataPath, 'r');
    try {
      await this.#outlast(await this.#replace(former, onProgress));
      await former.close();
    } finally {
      await lastDescriptor.close();
      this.#replacedBytes = 0;
      await removeCopyDirectory(former.path);
    }
  }

  /** Returns the snapshots that still read the former file. */
  async #replace(former: LmdbEnvironment, onProgress: OnProgress): Promise<readonly LmdbStateSnapshot[]> {
    const { writer, hasher, timers } = this.#source;
    await removeCopyDirectory(former.path);
    // The page size determines which values have a tail, and the file may come from another machine.
    const target = new LmdbEnvironment(copyDirectoryOf(former.path), former.pageBytes());
    try {
      await target.createTables(stateTables);
      const pauseMs = (): number => (writer.hasQueue || this.#isClosed ? 0 : statePauseMs);
      const copy = new StateCopy(target, { source: former.pages(), hasher, timers, pauseMs });
      this.#copy = copy;
      for (;;) {
        const snapshots = await writer.whilePaused(async () => {
          const version = await this.#step(copy);
          onProgress(progressOf(copy, version, 'copying'));
          if (!copy.isComplete) return undefined;
          copy.checkCounts(version);
          await copy.close();
          const open = await this.#switch(former, target);
          onProgress(progressOf(copy, version, 'releasing'));
          return open;
        });
        if (snapshots !== undefined) return snapshots;
      }
    } catch (cause) {
      const copy = this.#copy;
      this.#copy = undefined;
      await copy?.close();
      await target.close();
      throw cause;
    }
  }

  async #step(copy: StateCopy): Promise<StateVersion> {
    this.#checkOpen();
    this.#checkSpace(copy.backlogCostBytes);
    const version = this.#source.version();
    await copy.step(version);
    return version;
  }

  async #switch(former: LmdbEnvironment, target: LmdbEnvironment): Promise<readonly LmdbStateSnapshot[]> {
    await target.renameOver(former);
    try {
      // Until the new name is durable, a power failure restores the former file, which would lack later checkpoints.
      await syncDirectory(former.path);
      const snapshots = this.#source.switchTo(target);
      this.#copy = undefined;
      this.#replacedBytes = former.file.usedBytes;
      return snapshots;
    } catch (cause) {
      const failure = new Error(`switching to the compacted file failed: ${String(cause)}`, { cause });
      this.#source.writer.fail(failure);
      throw failure;
    }
  }

  /** Waits until the snapshots are closed, and closes them if the disk needs their space. */
  async #outlast(snapshots: readonly LmdbStateSnapshot[]): Promise<void> {
    while (snapshots.some(({ isOpen }) => isOpen)) {
      if (this.#source.vacantBytes() >= storageTuning.snapshotVacantBytesMin)
        await sleep(compactionLimits.pollMs);
      else for (const snapshot of snapshots) snapshot.closeForSpace();
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new Error('the store is shutting down');
  }

  #checkSpace(bytes: number): void {
    const neededBytes = bytes + compactionLimits.reserveBytes;
    const vacantBytes = this.#source.vacantBytes();
    if (vacantBytes >= neededBytes) return;
    throw new NoSpaceError(
      `the copy needs ${formatBytes(neededBytes)} of disk space, but only ${formatBytes(vacantBytes)} are available ` +
        'outside the reserve of the log. Enlarge the volume, delete data or move shards to other stores, and try again',
    );
  }
}

function progressOf(
  copy: StateCopy,
  { records, tails }: StateVersion,
  phase: CompactionProgress['phase'],
): CompactionProgress {
  const total = records.entries + tails.entries;
  const done = copy.isComplete ? total : Math.min(copy.copiedItems, total);
  return { phase, done, total, copiedBytes: copy.copiedBytes };
}

function failureOf(cause: unknown): CompactionFailure {
  if (cause instanceof NoSpaceError) return { kind: 'no-space', message: cause.message };
  if (cause instanceof CorruptionError)
    return { kind: 'corrupt', message: `${cause.message}. The file was left as it is: run flotilla verify` };
  return { kind: 'compaction-failed', message: cause instanceof Error ? cause.message : String(cause) };
}
