import { must } from '@flotilla/base';
import type { StateSnapshot, StateView, Timers } from '@flotilla/ports';
import { earlyWriteBytesOf } from '../limits.ts';
import { NO_ITEM } from '../memtable/key-index.ts';
import { type StateFile, TableStateStore, type TableWrite } from '../memtable/table-state-store.ts';
import type { MemoryStateStore } from './state-store.ts';

/** Small slices and long pauses, so that faults hit partly written checkpoints. */
const SLICE_KEYS = 16;
const PAUSE_MS = 10;

/** The production memtables over a simulated disk. A crash loses the memtables and keeps the disk. */
export class MemoryTableStore extends TableStateStore {
  /** Like {@link MemoryStateStore.raw}: ignores corruption, and its results may be retained. */
  readonly raw: StateView;
  readonly #portionBytes: number;

  constructor(disk: MemoryStateStore, timers: Timers, paceMs: number) {
    super(new MemoryFile(disk, timers), timers, paceMs);
    this.#portionBytes = earlyWriteBytesOf(paceMs);
    const walk: StateFile['walk'] = (from, to, reverse, visit) =>
      disk.raw.scan(from, to, (key, value) => visit(key, () => value), { reverse });
    this.raw = {
      get: (key) => this.tables.peek(key, disk.raw)?.slice(),
      scan: (from, to, visit, options) =>
        this.tables.scan({ walk }, from, to, (key, value) => visit(key.slice(), value.slice()), options),
    };
  }

  /** Inflates the size, because simulated shards are too small to trigger early writes. */
  override filled(from: Uint8Array, to: Uint8Array): void {
    super.filled(from, to, this.#portionBytes / 2);
  }
}

/** Runs one transaction at a time, open across turns. Reads see its partial writes, as `StateFile` allows. */
class MemoryFile implements StateFile {
  hasFailed = false;
  readonly #disk: MemoryStateStore;
  readonly #timers: Timers;
  readonly #queue: TableWrite[] = [];

  constructor(disk: MemoryStateStore, timers: Timers) {
    this.#disk = disk;
    this.#timers = timers;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#disk.get(key);
  }

  walk(...[from, to, reverse, visit]: Parameters<StateFile['walk']>): void {
    const read = (key: Uint8Array): Uint8Array => must(this.#disk.get(key), 'a stored value');
    this.#disk.raw.scan(from, to, (key) => visit(key, () => read(key)), { reverse });
  }

  snapshot(): StateSnapshot | undefined {
    return this.#disk.snapshot();
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.#disk.release(from, to);
  }

  /** This file is never closed, and the disk asserts that it has not crashed. */
  assertOpen(): void {}

  /** Early writes stay in the disk's open transaction, which a crash discards. */
  orphans(): readonly Uint8Array[] {
    return [];
  }

  write(write: TableWrite): void {
    write.syncing?.();
    if (this.#queue.push(write) === 1) this.#begin();
  }

  #begin(): void {
    const [write] = this.#queue;
    if (write === undefined) return;
    const { table, ahead } = write;
    this.#timers.soon(() =>
      this.#writeSlice(write, ahead?.map((range) => table.ahead(range)) ?? [table.remaining()]),
    );
  }

  #writeSlice(write: TableWrite, walks: (() => number)[]): void {
    const { table } = write;
    for (let count = 0; count < SLICE_KEYS && walks[0] !== undefined; count++) {
      const item = walks[0]();
      if (item === NO_ITEM) {
        walks.shift();
        continue;
      }
      const value = table.value(item);
      if (value === undefined) this.#disk.delete(table.key(item));
      else this.#disk.put(table.key(item), value);
    }
    if (walks.length > 0)
      this.#timers.set(write.isUrgent() ? 0 : PAUSE_MS, () => this.#writeSlice(write, walks));
    else if (write.ahead === undefined) this.#disk.commit((failure) => this.#ended(write, failure));
    else this.#ended(write, undefined);
  }

  #ended(write: TableWrite, failure: Error | undefined): void {
    this.hasFailed ||= failure !== undefined;
    write.done(failure);
    this.#queue.shift();
    this.#begin();
  }
}
