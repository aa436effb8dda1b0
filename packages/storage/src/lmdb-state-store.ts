import { plainBytes, Scratch } from '@flotilla/base';
import type { Hasher, StateSnapshot, Timers } from '@flotilla/ports';
import { commitNote } from './commit-record.ts';
import { type KeyRange, KeyRanges } from './key-ranges.ts';
import { checkpointLimits, stateRestMs, stateRestsMsMax, stateSliceMs, storageTuning } from './limits.ts';
import type { LmdbEnvironment, LmdbTable } from './lmdb-environment.ts';
import { readShared, soundRange, storedKeys } from './lmdb-range.ts';
import { LmdbStateSnapshot } from './lmdb-state-snapshot.ts';
import { LmdbWriter, type WriterWork } from './lmdb-writer.ts';
import { Slice } from './slice.ts';
import { decodeAhead, decodeState, encodeAhead, encodeState } from './state-format.ts';
import { NO_ITEM } from './table/key-index.ts';
import { type StateFile, TableStateStore, type TableWrite } from './table/table-state-store.ts';
import { ValueTails } from './value-tails.ts';

/** Keys that are looked up together before they are removed. */
const runReleases = 128;

interface Release {
  from: Uint8Array;
  readonly to: Uint8Array;
}

export interface LmdbStateOptions {
  readonly timers: Timers;
  readonly hasher: Hasher;
  /** Commits are refused as a fault of the caller while this says false. */
  readonly ready?: () => boolean;
  /** What the disk has free for any file; endless if not given. */
  readonly vacantBytes?: () => number;
  readonly paceMs?: number;
}

/** State of all replicas in one LMDB environment, behind memory tables. */
export class LmdbStateStore extends TableStateStore {
  readonly #file: LmdbStateFile;

  constructor(environment: LmdbEnvironment, meta: LmdbTable, options: LmdbStateOptions) {
    const file = new LmdbStateFile(environment, meta, options);
    super(file, options.timers, options.paceMs ?? checkpointLimits.paceMs);
    this.#file = file;
  }

  /** Writes what was committed and then closes the environment; what is not committed is dropped. */
  async close(): Promise<void> {
    this.flush();
    await this.#file.close();
  }
}

/**
 * Writes each checkpoint in key order as one LMDB transaction, in slices. A crash leaves all of it or nothing. What goes
 * ahead of it goes into ranges that were empty, and every transaction names these until the checkpoint: so the last
 * checkpoint is always the file without the ranges that it names.
 */
class LmdbStateFile implements StateFile {
  readonly #environment: LmdbEnvironment;
  readonly #table: LmdbTable;
  readonly #tails: ValueTails;
  readonly #meta: LmdbTable;
  readonly #hasher: Hasher;
  readonly #timers: Timers;
  readonly #vacantBytes: () => number;
  readonly #writer: LmdbWriter<TableWrite & WriterWork>;
  readonly #scratch = new Scratch();
  readonly #snapshots = new Set<LmdbStateSnapshot>();
  readonly #releases: Release[] = [];
  /** As of the transaction that is being written. */
  readonly #ahead = new KeyRanges();
  #releasing = false;

  constructor(environment: LmdbEnvironment, meta: LmdbTable, options: LmdbStateOptions) {
    this.#environment = environment;
    this.#hasher = options.hasher;
    this.#timers = options.timers;
    this.#vacantBytes = options.vacantBytes ?? (() => Number.POSITIVE_INFINITY);
    this.#table = environment.fleetingTable('records');
    this.#tails = new ValueTails(environment.fleetingTable('tails'), environment.pageBytes());
    this.#meta = meta;
    for (const range of decodeAhead(this.#hasher, commitNote(meta))) this.#ahead.add(range);
    this.#writer = new LmdbWriter(
      environment,
      meta,
      {
        write: (works) => this.#write(works),
        note: () => encodeAhead(this.#hasher, this.#ahead.all),
        writeBackground: () => this.#releaseSlice(),
      },
      {
        timers: options.timers,
        limits: checkpointLimits,
        sliced: true,
        ready: options.ready,
        room: () => 'hole',
      },
    );
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const stored = readShared(this.#table, key);
    return stored && this.#decode(key, stored);
  }

  walk(...[from, to, reverse, visit]: Parameters<StateFile['walk']>): void {
    for (const pair of soundRange(this.#table, from, to, reverse)) {
      const key = plainBytes(pair.key);
      if (!visit(key, () => this.#decode(key, pair.value))) return;
    }
  }

  orphans(): readonly Uint8Array[] {
    return this.#ahead.all.flatMap(({ from, to }) =>
      storedKeys(this.#table, from, to, Number.POSITIVE_INFINITY),
    );
  }

  write(write: TableWrite): void {
    // A part is no larger than its table.
    const { bytes, keyCount } = write.table;
    if (write.ahead === undefined && this.#snapshots.size > 0) this.#warnSnapshots(bytes, keyCount);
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
    const snapshot = new LmdbStateSnapshot(this.#environment, this.#table, this.#hasher, {
      tails: this.#tails,
      meta: this.#meta,
      timers: this.#timers,
      closed: () => this.#snapshots.delete(snapshot),
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.#releases.push({ from, to });
    this.#releaseLater();
  }

  async close(): Promise<void> {
    for (const snapshot of this.#snapshots) snapshot.close();
    await this.#writer.close();
    await this.#environment.close();
  }

  #decode(key: Uint8Array, stored: Uint8Array): Uint8Array {
    return decodeState(this.#hasher, key, this.#tails.join(key, stored));
  }

  #remove(key: Uint8Array): void {
    this.#table.remove(key);
    this.#tails.remove(key);
  }

  #warnSnapshots(tableBytes: number, keyCount: number): void {
    const environment = this.#environment;
    const idleBytes = environment.idleBytes();
    const usedBytes = environment.usedBytes();
    // Each key may change a page of its own, but none twice.
    const checkpointBytes = tableBytes + Math.min(keyCount * environment.pageBytes(), usedBytes - idleBytes);
    const cost = { checkpointBytes, idleBytes, vacantBytes: this.#vacantBytes() };
    for (const snapshot of this.#snapshots) snapshot.beforeCheckpoint(usedBytes, cost);
  }

  /** Inside a transaction that is held open over turns. The tables stay in front of it until it is durable. */
  *#write(writes: readonly TableWrite[]): Generator<number> {
    this.#tails.begin();
    const slice = new Slice(stateSliceMs);
    const restsUntil = performance.now() + stateRestsMsMax;
    for (const { table, ahead, isUrgent } of writes) {
      const walks = ahead?.flatMap((range) => (this.#claim(range) ? [table.ahead(range)] : []));
      for (const next of walks ?? [table.remaining()]) {
        while (this.#writeSlice(table, next, slice)) {
          yield isUrgent() ? 0 : this.#restMs(restsUntil);
          slice.begin();
        }
      }
      if (ahead === undefined) this.#ahead.clear();
    }
  }

  /** Only what was empty can be taken back by removing all that is in it. */
  #claim(range: KeyRange): boolean {
    return storedKeys(this.#table, range.from, range.to, 1).length === 0 && this.#ahead.add(range);
  }

  /** True if more is to come. */
  #writeSlice(table: TableWrite['table'], next: () => number, slice: Slice): boolean {
    // Inside a transaction LMDB has copied key and value when `put` returns.
    const take = (bytes: number): Uint8Array => this.#scratch.take(bytes);
    for (let item = next(); item !== NO_ITEM; item = next()) {
      const key = table.key(item);
      const value = table.value(item);
      if (value === undefined) this.#remove(key);
      else this.#table.put(key, this.#tails.cut(key, encodeState(take, this.#hasher, key, value)));
      if (slice.isOver(value?.length)) return true;
    }
    return false;
  }

  /** The loop belongs to those who wait for answers; nobody waits for this transaction, unless the next one is due. */
  #restMs(until: number): number {
    return this.#writer.hasQueue || this.#writer.closing || performance.now() > until ? 0 : stateRestMs;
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

  /** Inside a transaction of its own. No cursor stays open while the event loop has its turn. */
  *#releaseSlice(): Generator<number> {
    this.#tails.begin();
    const slice = new Slice(stateSliceMs);
    const restsUntil = performance.now() + stateRestsMsMax;
    const { releaseKeysMin, releaseKeysMax, releaseSlices, releaseVacantBytesMin } = storageTuning;
    const dearKeys = this.#vacantBytes() < releaseVacantBytesMin ? releaseKeysMax : releaseKeysMin;
    let slices = 0;
    for (let steps = 0; steps < (slices < releaseSlices ? releaseKeysMax : dearKeys); ) {
      const release = this.#releases[0];
      if (release === undefined) return;
      const keys = storedKeys(this.#table, release.from, release.to, runReleases);
      for (const key of keys) {
        this.#remove(key);
        if (!slice.isOver()) continue;
        slices++;
        yield this.#restMs(restsUntil);
        slice.begin();
      }
      const last = keys.at(-1);
      // The next run begins here instead of walking over what this one removes.
      if (last !== undefined) release.from = last;
      if (keys.length < runReleases) this.#releases.shift();
      // An empty range costs something, too.
      steps += keys.length + 1;
    }
  }
}
