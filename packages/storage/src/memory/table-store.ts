import { must } from '@flotilla/base';
import type { StateSnapshot, StateView, Timers } from '@flotilla/ports';
import { NO_ITEM } from '../memtable/key-index.ts';
import { type Flush, type StateFile, TableStateStore } from '../memtable/table-state-store.ts';
import type { MemoryStateStore } from './state-store.ts';

/** Small, so that faults hit partly written flushes. */
const SLICE_KEYS = 16;

/**
 * The production memtables over a simulated disk. A crash loses the memtables and keeps the disk. It is kept only
 * because a release exported it.
 */
export class MemoryTableStore extends TableStateStore {
  /** Like {@link MemoryStateStore.raw}: ignores corruption, and its results may be retained. */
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

/** Runs one transaction at a time, open across turns. Reads see its partial writes, as `StateFile` allows. */
class MemoryFile implements StateFile {
  hasFailed = false;
  readonly #disk: MemoryStateStore;
  readonly #timers: Timers;
  readonly #queue: Flush[] = [];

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

  /** Does nothing. This file is never closed, and the disk asserts that it has not crashed. */
  assertOpen(): void {}

  write(flush: Flush): void {
    if (this.#queue.push(flush) === 1) this.#begin();
  }

  #begin(): void {
    const [flush] = this.#queue;
    if (flush !== undefined)
      this.#timers.soon(() => this.#writeSlice(flush, flush.table.walk(undefined, false)));
  }

  #writeSlice(flush: Flush, next: () => number): void {
    const { table } = flush;
    for (let count = 0; count < SLICE_KEYS; count++) {
      const item = next();
      if (item === NO_ITEM) {
        this.#disk.commit((failure) => this.#ended(flush, failure));
        return;
      }
      const value = table.value(item);
      if (value === undefined) this.#disk.delete(table.key(item));
      else this.#disk.put(table.key(item), value);
    }
    this.#timers.set(0, () => this.#writeSlice(flush, next));
  }

  #ended(write: Flush, failure: Error | undefined): void {
    this.hasFailed ||= failure !== undefined;
    write.done(failure);
    this.#queue.shift();
    this.#begin();
  }
}
