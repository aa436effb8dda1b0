import { must } from '@flotilla/base';
import type { StateSnapshot, StateView, Timers } from '@flotilla/ports';
import type { MemoryStateStore } from './memory-state-store.ts';
import { NO_ITEM } from './table/key-index.ts';
import { type Checkpoint, type StateFile, TableStateStore } from './table/table-state-store.ts';

/** Few keys and long rests, so that faults meet checkpoints that are half written. */
const SLICE_KEYS = 16;
const REST_MS = 10;

/** The memory tables of production before a simulated disk. They end with their process; the disk stays. */
export class MemoryTableStore extends TableStateStore {
  /** As {@link MemoryStateStore.raw}: never throws for damage, and what it shows may be kept. */
  readonly raw: StateView;

  constructor(disk: MemoryStateStore, timers: Timers, paceMs: number) {
    super(new MemoryFile(disk, timers), timers, paceMs);
    const walk: StateFile['walk'] = (from, to, reverse, visit) =>
      disk.raw.scan(from, to, (key, value) => visit(key, () => value), { reverse });
    this.raw = {
      get: (key) => this.tables.peek(key, disk.raw)?.slice(),
      scan: (from, to, visit, options) =>
        this.tables.scan({ walk }, from, to, (key, value) => visit(key.slice(), value.slice()), options),
    };
  }
}

/** As LMDB is used: one transaction at a time, held open over turns, and reads see what it has so far. */
class MemoryFile implements StateFile {
  hasFailed = false;
  readonly #disk: MemoryStateStore;
  readonly #timers: Timers;
  readonly #queue: Checkpoint[] = [];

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

  /** It is never closed, and the disk asserts that its process lives. */
  assertOpen(): void {}

  write(checkpoint: Checkpoint): void {
    if (this.#queue.push(checkpoint) === 1) this.#begin();
  }

  #begin(): void {
    const [checkpoint] = this.#queue;
    if (checkpoint === undefined) return;
    this.#timers.soon(() => this.#writeSlice(checkpoint, checkpoint.table.walk(undefined, false)));
  }

  #writeSlice(checkpoint: Checkpoint, next: () => number): void {
    const { table } = checkpoint;
    for (let count = 0; count < SLICE_KEYS; count++) {
      const item = next();
      if (item === NO_ITEM) {
        this.#disk.commit((failure) => this.#ended(checkpoint, failure));
        return;
      }
      const value = table.value(item);
      if (value === undefined) this.#disk.delete(table.key(item));
      else this.#disk.put(table.key(item), value);
    }
    this.#timers.set(checkpoint.isUrgent() ? 0 : REST_MS, () => this.#writeSlice(checkpoint, next));
  }

  #ended(checkpoint: Checkpoint, failure: Error | undefined): void {
    this.hasFailed = failure !== undefined;
    checkpoint.done(failure);
    this.#queue.shift();
    this.#begin();
  }
}
