import { CorruptionError, compareBytes, REBUILD_ADVICE } from '@flotilla/base';
import type { Hasher, StateCompactor, StateSnapshot, Timers } from '@flotilla/ports';
import type { CursorOptions } from '../btree/cursor.ts';
import type { PageFile } from '../btree/page-file.ts';
import { LmdbStateCompactor } from '../compaction/lmdb-state-compactor.ts';
import { addressSpace } from '../datadir/process-limits.ts';
import {
  checkpointLead,
  checkpointLimits,
  statePauseMs,
  statePausesMsMax,
  stateSliceMs,
  storageTuning,
} from '../limits.ts';
import type { LmdbEnvironment, LmdbTable } from '../lmdb/environment.ts';
import { TimeSlice } from '../lmdb/time-slice.ts';
import { LmdbWriter, type WriterWork } from '../lmdb/writer.ts';
import { fitSizes, fixedStateSizes, type StateSizes } from '../memory-budget.ts';
import { NO_ITEM } from '../memtable/key-index.ts';
import { type StateFile, TableStateStore, type TableWrite } from '../memtable/table-state-store.ts';
import { type KeyRange, KeyRanges } from './key-ranges.ts';
import { LmdbStateSnapshot } from './lmdb-state-snapshot.ts';
import type { FileExtent } from './memtable-limit.ts';
import { RecordReader } from './record-reader.ts';
import { RecordWriter, type TableWriter } from './record-writer.ts';
import { encodeAhead } from './state-format.ts';
import { readStateVersion, type StateTable, type StateVersion } from './state-version.ts';

/** With 4 KiB pages: at most 8 MiB for each branch level, and 1 MiB of leaves. */
const readCache: CursorOptions = { branchSlots: 2_048, leafSlots: 256 };
/** Memory per byte of a cached leaf, with its flags, its objects and its share of the branch pages. */
const LEAF_MEMORY_FACTOR = 1.5;

type RecordTables = Readonly<Record<'records' | 'tails', TableWriter>>;

interface Release {
  from: Uint8Array;
  readonly to: Uint8Array;
}

export interface LmdbStateOptions {
  readonly timers: Timers;
  readonly hasher: Hasher;
  /** While this returns false, a commit fails an assertion. */
  readonly ready?: () => boolean;
  /** Returns the free space in the file system. Unlimited by default. */
  readonly vacantBytes?: () => number;
  readonly paceMs?: number;
  readonly sizes?: StateSizes | undefined;
}

/** The state of all replicas: memtables over one LMDB environment. */
export class LmdbStateStore extends TableStateStore {
  readonly #file: LmdbStateFile;

  constructor(environment: LmdbEnvironment, meta: LmdbTable, options: LmdbStateOptions) {
    const sizes =
      options.sizes && fitSizes(options.sizes, environment.pageBytes(), addressSpace().limitBytes);
    const file = new LmdbStateFile(environment, meta, { ...options, sizes });
    super(file, options.timers, options.paceMs ?? checkpointLimits.paceMs, sizes);
    this.#file = file;
  }

  get compactor(): StateCompactor {
    return this.#file.compactor;
  }

  /** A compaction replaces it. */
  get environment(): LmdbEnvironment {
    return this.#file.environment;
  }

  /** Disk space that the state occupies but can use again. */
  reusableBytes(): number {
    return this.environment.idleBytes() + this.#file.compactor.replacedBytes;
  }

  /** Writes what was committed and then closes the environment; what is not committed is dropped. */
  async close(): Promise<void> {
    this.flush();
    await this.#file.close();
  }
}

/**
 * Writes each checkpoint in key order as one atomic, time-sliced LMDB transaction. Early writes go only to
 * empty ranges, which every commit record lists until the checkpoint. The last checkpoint is therefore always
 * the file minus the listed ranges.
 */
class LmdbStateFile implements StateFile {
  readonly compactor: LmdbStateCompactor;
  readonly #hasher: Hasher;
  readonly #timers: Timers;
  readonly #vacantBytes: () => number;
  readonly #writer: LmdbWriter<TableWrite & WriterWork>;
  readonly #snapshots = new Set<LmdbStateSnapshot>();
  readonly #releases: Release[] = [];
  /** Ranges written early, as of the current transaction. */
  readonly #ahead = new KeyRanges();
  #environment: LmdbEnvironment;
  #pages: PageFile;
  readonly #scanCache: CursorOptions;
  #reader: RecordReader;
  /** Has its own leaves, so that point reads, which have the record cache, do not allocate or evict them. */
  #scanner: RecordReader;
  #records: RecordWriter;
  #releasing = false;
  /** What reads see; undefined after a commit, until it is needed. */
  #version: StateVersion | undefined;
  /** Pages of the version that was read last. */
  #pageCount: number;

  constructor(environment: LmdbEnvironment, meta: LmdbTable, options: LmdbStateOptions) {
    this.#environment = environment;
    this.#hasher = options.hasher;
    this.#timers = options.timers;
    this.#vacantBytes = options.vacantBytes ?? (() => Number.POSITIVE_INFINITY);
    const tables = this.#tablesOf(environment);
    this.#pages = environment.pages();
    this.#version = readStateVersion(this.#pages, this.#hasher);
    this.#pageCount = pageCountOf(this.#version);
    this.#reader = new RecordReader(this.#pages, this.#hasher, this.#version, readCache);
    const { leafCacheBytes } = options.sizes ?? fixedStateSizes;
    const leafSlots = Math.ceil(leafCacheBytes / (LEAF_MEMORY_FACTOR * this.#pages.pageBytes));
    this.#scanCache = { branchSlots: Math.ceil(leafSlots / 16), leafSlots };
    this.#scanner = new RecordReader(this.#pages, this.#hasher, this.#version, this.#scanCache);
    this.#records = this.#recordWriter(this.#version, tables);
    for (const range of this.#version.ahead) this.#ahead.add(range);
    this.#writer = new LmdbWriter(
      environment,
      meta,
      {
        write: (works) => this.#transaction(this.#write(works)),
        durable: () => {
          this.#version = undefined;
        },
        note: () => encodeAhead(this.#hasher, this.#ahead.all),
        writeBackground: () => this.#transaction(this.#releaseSlice()),
      },
      {
        timers: options.timers,
        limits: checkpointLimits,
        ready: options.ready,
      },
    );
    this.compactor = new LmdbStateCompactor({
      hasher: this.#hasher,
      timers: this.#timers,
      writer: this.#writer,
      vacantBytes: this.#vacantBytes,
      environment: () => this.#environment,
      version: () => this.#currentVersion(),
      watchReleases: () => {
        const last = this.#releases.at(-1);
        return () => last === undefined || !this.#releases.includes(last);
      },
      switchTo: (next) => this.#switchTo(next),
    });
  }

  get environment(): LmdbEnvironment {
    return this.#environment;
  }

  get extent(): FileExtent {
    return {
      pages: this.#pageCount,
      pageBytes: this.#pages.pageBytes,
      vacantBytes: this.#vacantBytes(),
      isCompacting: this.compactor.isRunning,
    };
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#currentVersion();
    return this.#reader.get(key);
  }

  walk(...range: Parameters<StateFile['walk']>): void {
    this.#currentVersion();
    this.#scanner.walk(...range);
  }

  orphans(): readonly Uint8Array[] {
    const keys: Uint8Array[] = [];
    for (const { from, to } of this.#ahead.all)
      this.walk(from, to, false, (key) => keys.push(key.slice()) > 0);
    return keys;
  }

  write(write: TableWrite): void {
    // The memtable's size is an upper bound for an early write.
    const { bytes, keyCount } = write.table;
    if (write.ahead === undefined && this.#snapshots.size > 0) this.#chargeSnapshots(bytes, keyCount);
    this.#writer.submit({ ...write, bytes, puts: keyCount });
  }

  assertOpen(): void {
    this.#writer.assertOpen();
  }

  get hasFailed(): boolean {
    return this.#writer.failure !== undefined;
  }

  snapshot(): StateSnapshot | undefined {
    if (this.#snapshots.size >= storageTuning.snapshotsMax) return undefined;
    const version = this.#currentVersion();
    const reader = new RecordReader(this.#pages, this.#hasher, version);
    try {
      const snapshot = new LmdbStateSnapshot(this.#environment, reader, {
        ahead: version.ahead,
        timers: this.#timers,
        closed: () => this.#snapshots.delete(snapshot),
      });
      this.#snapshots.add(snapshot);
      return snapshot;
    } catch (error) {
      // LMDB reports a corrupt table descriptor by invalidating the shared read transaction. Replace that
      // transaction, and throw `CorruptionError` if the file is the cause.
      this.#environment.refresh();
      readStateVersion(this.#pages, this.#hasher);
      throw error;
    }
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.#releases.push({ from, to });
    this.#releaseLater();
  }

  async close(): Promise<void> {
    for (const snapshot of this.#snapshots) snapshot.close();
    await this.compactor.close();
    await this.#writer.close();
    await this.#environment.close();
  }

  #tablesOf(environment: LmdbEnvironment): RecordTables {
    const observed = (name: StateTable): TableWriter => {
      const table = environment.table(name);
      return {
        put: (key, value) => {
          table.put(key, value);
          this.compactor.changed(name, key, value);
        },
        remove: (key) => {
          table.remove(key);
          this.compactor.changed(name, key, undefined);
        },
      };
    };
    return { records: observed('records'), tails: observed('tails') };
  }

  #recordWriter(version: StateVersion, tables: RecordTables): RecordWriter {
    return new RecordWriter(version, {
      ...tables,
      file: this.#pages,
      hasher: this.#hasher,
      isReleased: (key) =>
        this.#releases.some(({ from, to }) => compareBytes(from, key) <= 0 && compareBytes(key, to) < 0),
    });
  }

  #switchTo(environment: LmdbEnvironment): readonly LmdbStateSnapshot[] {
    const version = readStateVersion(environment.pages(), this.#hasher);
    this.#writer.switchTo(environment, environment.table('meta'));
    this.#environment = environment;
    this.#pages = environment.pages();
    this.#version = version;
    this.#reader = new RecordReader(this.#pages, this.#hasher, version, readCache);
    this.#scanner = new RecordReader(this.#pages, this.#hasher, version, this.#scanCache);
    this.#records = this.#recordWriter(version, this.#tablesOf(environment));
    return [...this.#snapshots];
  }

  #currentVersion(): StateVersion {
    if (this.#version === undefined) {
      this.#version = readStateVersion(this.#pages, this.#hasher);
      this.#pageCount = pageCountOf(this.#version);
      this.#reader.reset(this.#version);
      this.#scanner.reset(this.#version);
    }
    return this.#version;
  }

  *#transaction(steps: Generator<number>): Generator<number> {
    try {
      // LMDB builds on what the file holds now, so the check must not rely on pages that were read earlier.
      this.#version = undefined;
      this.#records.begin(this.#currentVersion());
      yield* steps;
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      throw new CorruptionError(
        `${cause.message}. Writing to it could lose data. Check the disk, and run flotilla inspect on the directory. ${REBUILD_ADVICE}`,
        cause.details,
        { cause },
      );
    }
  }

  #chargeSnapshots(tableBytes: number, keyCount: number): void {
    const environment = this.#environment;
    const idleBytes = environment.idleBytes();
    const usedBytes = environment.usedBytes();
    // Each key may dirty a different page, but no page is copied twice.
    const checkpointBytes = tableBytes + Math.min(keyCount * environment.pageBytes(), usedBytes - idleBytes);
    const cost = { checkpointBytes, idleBytes, vacantBytes: this.#vacantBytes() };
    for (const snapshot of this.#snapshots) snapshot.beforeCheckpoint(usedBytes, cost);
  }

  /** Runs in a transaction that spans turns. Reads use the memtables until it is durable. */
  *#write(writes: readonly TableWrite[]): Generator<number> {
    const slice = new TimeSlice(stateSliceMs);
    const pausesUntil = performance.now() + statePausesMsMax;
    for (const { table, ahead, isUrgent, keysDue } of writes) {
      let written = 0;
      const isBehind = (): boolean => written < (keysDue?.() ?? 0);
      const walks = ahead?.flatMap((range) => (this.#claim(range) ? [table.ahead(range)] : []));
      for (const next of walks ?? [table.remaining()]) {
        for (let item = next(); item !== NO_ITEM; item = next()) {
          written++;
          if (!slice.isOver(this.#writeItem(table, item))) continue;
          if (isBehind() && slice.elapsedMs < checkpointLead.sliceMs) continue;
          yield isUrgent() || isBehind() ? 0 : this.#pauseMs(pausesUntil);
          slice.begin();
        }
      }
      if (ahead === undefined) this.#ahead.clear();
    }
    for (const { syncing } of writes) syncing?.();
  }

  /** Accepts only an empty range, so that clearing it undoes the early write. */
  #claim(range: KeyRange): boolean {
    return this.#records.first(range.from, range.to) === undefined && this.#ahead.add(range);
  }

  /** Returns the size of the value. */
  #writeItem(table: TableWrite['table'], item: number): number {
    const key = table.key(item);
    const value = table.value(item);
    if (value === undefined) this.#records.remove(key);
    else this.#records.put(key, value);
    return value?.length ?? 0;
  }

  /** Pauses in favour of client requests, unless another transaction or a shutdown is waiting. */
  #pauseMs(until: number): number {
    return this.#writer.hasQueue || this.#writer.closing || performance.now() > until ? 0 : statePauseMs;
  }

  #releaseLater(): void {
    if (this.#releasing || this.#releases.length === 0) return;
    this.#releasing = true;
    this.#timers.set(storageTuning.releaseDelayMs, () => {
      this.#releasing = false;
      if (this.#releases.length === 0 || this.hasFailed || this.#writer.closing) return;
      this.#writer.requestBackground();
      this.#releaseLater();
    });
  }

  /** Inside a transaction of its own. */
  *#releaseSlice(): Generator<number> {
    const pausesUntil = performance.now() + statePausesMsMax;
    const slice = new TimeSlice(stateSliceMs);
    const { releaseKeysMin, releaseKeysMax, releaseSlices, releaseVacantBytesMin } = storageTuning;
    const expensiveKeysMax = this.#vacantBytes() < releaseVacantBytesMin ? releaseKeysMax : releaseKeysMin;
    let slices = 0;
    for (let steps = 0; steps < (slices < releaseSlices ? releaseKeysMax : expensiveKeysMax); steps++) {
      const release = this.#releases[0];
      if (release === undefined) return;
      const { next, bytes } = this.#records.removeFirst(release.from, release.to);
      if (next === undefined) this.#releases.shift();
      else release.from = next;
      if (!slice.isOver(bytes)) continue;
      slices++;
      yield this.#pauseMs(pausesUntil);
      slice.begin();
    }
  }
}

function pageCountOf({ records, tails }: StateVersion): number {
  return records.pageCount + tails.pageCount;
}
