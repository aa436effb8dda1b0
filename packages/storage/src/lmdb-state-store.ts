import { assert, compareBytes, Scratch } from '@flotilla/base';
import type { CommitUrgency, Hasher, StateSnapshot, StateStore, Timers } from '@flotilla/ports';
import { CheckpointPace } from './checkpoint-pace.ts';
import {
  checkpointLimits,
  keyBytesMax,
  stateRestMs,
  stateRestsMsMax,
  stateSliceMs,
  storageTuning,
} from './limits.ts';
import type { LmdbEnvironment, LmdbTable } from './lmdb-environment.ts';
import { mergeRange, readStored, soundRange, storedKeys, type Visit } from './lmdb-range.ts';
import { LmdbStateSnapshot } from './lmdb-state-snapshot.ts';
import { LmdbWriter, type WriterWork } from './lmdb-writer.ts';
import { Slice } from './slice.ts';
import { encodeState } from './state-format.ts';
import { NO_ITEM } from './table/key-index.ts';
import type { MemoryTable } from './table/memory-table.ts';
import { TableStack } from './table/table-stack.ts';

/** Keys that are looked up together before they are removed. */
const runReleases = 128;

/** A sealed table on its way to the disk. */
interface Checkpoint extends WriterWork {
  readonly table: MemoryTable;
  /** The last one that it holds. */
  readonly transaction: number;
  readonly isAwaited: boolean;
}

interface Release {
  from: Uint8Array;
  readonly to: Uint8Array;
  /** Transactions up to this one may have written into the range. */
  readonly after: number;
}

export interface LmdbStateOptions {
  readonly timers: Timers;
  readonly hasher: Hasher;
  /** Commits are refused as a fault of the caller while this says false. */
  readonly ready?: () => boolean;
  /** False while the disk has better use for its space than the pages that an open snapshot keeps. */
  readonly mayGrow?: () => boolean;
  readonly paceMs?: number;
}

/**
 * State of all replicas in one LMDB environment, behind memory tables (decision 41). Commits gather in the active table.
 * A checkpoint seals it and writes it in key order as one LMDB transaction, in slices, while the next table fills. A crash
 * leaves all of a checkpoint or nothing.
 */
export class LmdbStateStore implements StateStore {
  readonly #environment: LmdbEnvironment;
  readonly #table: LmdbTable;
  readonly #hasher: Hasher;
  readonly #timers: Timers;
  readonly #mayGrow: (() => boolean) | undefined;
  readonly #writer: LmdbWriter<Checkpoint>;
  readonly #pace: CheckpointPace;
  readonly #memory = new TableStack();
  readonly #scratch = new Scratch();
  readonly #readStored = (key: Uint8Array): Uint8Array | undefined =>
    readStored(this.#table, this.#hasher, key);
  readonly #snapshots = new Set<LmdbStateSnapshot>();
  readonly #releases: Release[] = [];
  #releasing = false;
  /** Of the keys and values of the open transaction. */
  #openBytes = 0;
  /** Commits that no checkpoint has taken yet. */
  #gathered: WriterWork['done'][] = [];
  #transaction = 1;
  #durableTransaction = 0;
  #visiting = false;
  #writeBack: (() => void) | undefined;

  constructor(environment: LmdbEnvironment, meta: LmdbTable, options: LmdbStateOptions) {
    this.#environment = environment;
    this.#hasher = options.hasher;
    this.#timers = options.timers;
    this.#mayGrow = options.mayGrow;
    this.#table = environment.fleetingTable('records');
    const paceMs = options.paceMs ?? checkpointLimits.paceMs;
    this.#pace = new CheckpointPace(
      options.timers,
      paceMs,
      () => this.#memory.active.bytes,
      () => this.#checkpointIfDue(),
    );
    this.#writer = new LmdbWriter(
      environment,
      meta,
      {
        write: (works) => this.#write(works),
        durable: (works) => this.#durable(works),
        writeBackground: () => this.#releaseSlice(),
      },
      {
        timers: options.timers,
        limits: checkpointLimits,
        sliced: true,
        ready: options.ready,
        room: 'hole',
        // A hole takes no space.
        mayGrow: undefined,
      },
    );
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertNotVisiting();
    return this.#memory.get(key, this.#readStored);
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: Visit,
    options?: { readonly reverse?: boolean },
  ): void {
    const reverse = options?.reverse === true;
    const order = to === undefined ? -1 : compareBytes(from, to);
    assert(order <= 0, 'a scan goes from a lower key to a higher one');
    this.#assertNotVisiting();
    if (order === 0) return;
    this.#visiting = true;
    try {
      const pending = this.#memory.range(from, to, reverse);
      mergeRange(soundRange(this.#table, from, to, reverse), pending, this.#hasher, visit);
    } finally {
      this.#visiting = false;
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#add(key, value);
  }

  delete(key: Uint8Array): void {
    this.#add(key, undefined);
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    const keys: Uint8Array[] = [];
    this.scan(from, to, (key) => {
      keys.push(key.slice());
      return true;
    });
    for (const key of keys) this.#add(key, undefined);
  }

  beforeCommit(writeBack: () => void): void {
    this.#writeBack = writeBack;
  }

  commit(done: (failure: Error | undefined) => void, urgency: CommitUrgency = 'relaxed'): void {
    this.#writer.assertOpen();
    this.#writeBack?.();
    this.#memory.active.commit();
    this.#transaction++;
    this.#gathered.push(done);
    this.#pace.committed(this.#openBytes, urgency);
    this.#openBytes = 0;
    this.#checkpointIfDue();
  }

  snapshot(): StateSnapshot | undefined {
    if (this.#snapshots.size >= storageTuning.snapshotsMax) return undefined;
    const snapshot = new LmdbStateSnapshot(this.#environment, this.#table, this.#hasher, {
      timers: this.#timers,
      fileBytes: () => this.#environment.fileBytes(),
      mayGrow: this.#mayGrow,
      closed: () => this.#snapshots.delete(snapshot),
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  release(from: Uint8Array, to: Uint8Array): void {
    // The open transaction may have written into the range as well.
    const after = this.#openBytes > 0 ? this.#transaction : this.#transaction - 1;
    this.#releases.push({ from, to, after });
    this.#releaseLater();
  }

  get pendingBytes(): number {
    return this.#memory.pendingBytes;
  }

  /** Writes what was committed and then closes the environment; what is not committed is dropped. */
  async close(): Promise<void> {
    for (const snapshot of this.#snapshots) snapshot.close();
    if (this.#gathered.length > 0) this.#checkpoint();
    this.#pace.stop();
    await this.#writer.close();
    await this.#environment.close();
  }

  /** What a visitor was shown lies in memory that the next read writes over. */
  #assertNotVisiting(): void {
    assert(!this.#visiting, 'the visitor of a scan must not use the store');
  }

  #add(key: Uint8Array, value: Uint8Array | undefined): void {
    assert(
      key.length > 0 && key.length <= keyBytesMax,
      () => `a key has 1 to ${keyBytesMax} bytes, not ${key.length}`,
    );
    this.#assertNotVisiting();
    this.#memory.write(key, value);
    this.#openBytes += key.length + (value?.length ?? 0);
  }

  #checkpointIfDue(): void {
    if (this.#gathered.length === 0) return;
    const { active, sealedCount } = this.#memory;
    const isFull = active.keyCount >= checkpointLimits.putsMax || active.bytes >= checkpointLimits.bytesMax;
    // While the disk is busy with one table, the next loses nothing by gathering on.
    const isDue = sealedCount === 0 && (this.#pace.isDue || this.#pace.isBulk);
    // After a failure the writer answers with it at once.
    if (isFull || isDue || this.#writer.failure !== undefined) this.#checkpoint();
  }

  #checkpoint(): void {
    const commits = this.#gathered;
    const { isAwaited } = this.#pace;
    const table = this.#memory.seal();
    this.#gathered = [];
    this.#pace.begun();
    this.#writer.submit({
      table,
      bytes: table.bytes,
      puts: table.keyCount,
      transaction: this.#transaction - 1,
      isAwaited,
      done: (failure) => {
        for (const done of commits) done(failure);
        this.#checkpointIfDue();
      },
    });
  }

  /** Inside a transaction that is held open over turns. The tables stay in front of it until it is durable. */
  *#write(checkpoints: readonly Checkpoint[]): Generator<number> {
    const isAwaited = checkpoints.some((checkpoint) => checkpoint.isAwaited);
    const restsUntil = isAwaited ? 0 : performance.now() + stateRestsMsMax;
    for (const { table } of checkpoints) {
      const next = table.walk(undefined, false);
      while (this.#writeSlice(table, next)) yield this.#restMs(restsUntil, checkpoints.length);
    }
  }

  /** True if more is to come. */
  #writeSlice(table: MemoryTable, next: () => number): boolean {
    const slice = new Slice(stateSliceMs);
    // Inside a transaction LMDB has copied key and value when `put` returns.
    const take = (bytes: number): Uint8Array => this.#scratch.take(bytes);
    for (let item = next(); item !== NO_ITEM; item = next()) {
      const key = table.key(item);
      const value = table.value(item);
      if (value === undefined) this.#table.remove(key);
      else this.#table.put(key, encodeState(take, this.#hasher, key, value));
      if (slice.isOver()) return true;
    }
    return false;
  }

  /** The loop belongs to those who wait for answers; nobody waits for this transaction, unless the next one is due. */
  #restMs(until: number, tablesTaken: number): number {
    const isNextDue =
      this.#memory.sealedCount > tablesTaken || (this.#gathered.length > 0 && this.#pace.isDue);
    return isNextDue || this.#writer.closing || performance.now() > until ? 0 : stateRestMs;
  }

  #durable(checkpoints: readonly Checkpoint[]): void {
    for (const { transaction } of checkpoints) {
      this.#durableTransaction = transaction;
      this.#memory.retire();
    }
  }

  #releaseLater(): void {
    if (this.#releasing || this.#releases.length === 0) return;
    this.#releasing = true;
    this.#timers.set(storageTuning.releaseDelayMs, () => {
      this.#releasing = false;
      const release = this.#releases[0];
      if (release === undefined || this.#writer.failure !== undefined || this.#writer.closing) return;
      if (this.#durableTransaction >= release.after) this.#writer.requestBackground();
      this.#releaseLater();
    });
  }

  /** Inside a transaction of its own. No cursor stays open while the event loop has its turn. */
  *#releaseSlice(): Generator<number> {
    const slice = new Slice(stateSliceMs);
    const restsUntil = performance.now() + stateRestsMsMax;
    this.#memory.dropCache();
    for (let left = storageTuning.releaseKeysMax; left > 0; ) {
      const release = this.#releases[0];
      if (release === undefined || this.#durableTransaction < release.after) return;
      const keys = storedKeys(this.#table, release.from, release.to, runReleases);
      let isOver = false;
      for (const key of keys) {
        this.#table.remove(key);
        isOver = slice.isOver() || isOver;
      }
      const last = keys.at(-1);
      // The next run begins here instead of walking over what this one removes.
      if (last !== undefined) release.from = last;
      if (keys.length < runReleases) this.#releases.shift();
      // An empty range costs something, too.
      left -= keys.length + 1;
      if (!isOver) continue;
      yield this.#restMs(restsUntil, 0);
      slice.begin();
    }
  }
}
