import { compareBytes, Fifo } from '@flotilla/base';
import type { Timers } from '@flotilla/ports';
import type { BlockPlace, PageCache } from '../ports.ts';
import type { TableReaders } from '../table/table-reader.ts';
import type { Tree } from './tree.ts';
import { firstEndingAbove, type Version } from './version.ts';

/** Further batches get no prefetch. */
const KEYS_MAX = 65_536;
/** A batch then goes ahead without its remaining keys, so that a hung disk is noticed as it is without prefetching. */
const WAIT_MS_MAX = 5_000;

interface Batch {
  readonly keys: readonly Uint8Array[];
  /** The keys before this one have been started. */
  next: number;
  running: number;
  /** May be called repeatedly. */
  readonly end: () => void;
}

/**
 * Loads the blocks that lookups will need into the operating system's page cache, several at a time and without blocking.
 * It follows the path of a lookup, and ignores all errors: the lookup itself meets and reports them.
 */
export class Prefetcher {
  readonly #tree: Pick<Tree, 'version'>;
  readonly #readers: TableReaders;
  readonly #pageCache: PageCache;
  readonly #timers: Timers;
  readonly #batches = new Fifo<Batch>();
  #keyCount = 0;
  #running = 0;
  #isClosed = false;

  constructor(tree: Pick<Tree, 'version'>, readers: TableReaders, pageCache: PageCache, timers: Timers) {
    this.#tree = tree;
    this.#readers = readers;
    this.#pageCache = pageCache;
    this.#timers = timers;
  }

  /** Returns true if it will call `done`. */
  add(keys: readonly Uint8Array[], done: () => void): boolean {
    if (keys.length === 0 || this.#keyCount + keys.length > KEYS_MAX || this.#isClosed) return false;
    let hasEnded = false;
    const end = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      batch.next = keys.length;
      this.#timers.clear(timer);
      this.#timers.soon(() => this.#isClosed || done());
    };
    const timer = this.#timers.set(WAIT_MS_MAX, end);
    const batch: Batch = { keys, next: 0, running: 0, end };
    this.#keyCount += keys.length;
    this.#batches.push(batch);
    this.#start();
    return true;
  }

  close(): void {
    this.#isClosed = true;
    for (let batch = this.#batches.shift(); batch !== undefined; batch = this.#batches.shift()) batch.end();
  }

  #start(): void {
    for (let batch = this.#batches.peek(); batch !== undefined; batch = this.#batches.peek()) {
      if (batch.next === batch.keys.length) {
        this.#batches.shift();
        this.#keyCount -= batch.keys.length;
        if (batch.running === 0) batch.end();
      } else if (this.#running < this.#pageCache.parallelLoadsMax) {
        const { version } = this.#tree;
        this.#step(batch, version, this.#blocksOf(version, batch.keys[batch.next++] as Uint8Array));
      } else return;
    }
  }

  #step(batch: Batch, version: Version, blocks: Iterator<BlockPlace>): void {
    let block: BlockPlace | undefined;
    try {
      // The tables of an earlier version may be gone, and must not be opened again.
      if (version === this.#tree.version && !this.#isClosed) block = blocks.next().value;
    } catch {
      return;
    }
    if (block === undefined) return;
    this.#running++;
    batch.running++;
    this.#pageCache.load(block, () => {
      this.#running--;
      batch.running--;
      this.#step(batch, version, blocks);
      if (batch.running === 0 && batch.next === batch.keys.length) batch.end();
      this.#start();
    });
  }

  /** Ends at the first run whose filter passes the key, because that run almost always has it. */
  *#blocksOf(version: Version, key: Uint8Array): Generator<BlockPlace, undefined> {
    for (const { slices } of version) {
      const slice = slices[firstEndingAbove(slices, key)];
      if (slice === undefined || compareBytes(slice.from, key) > 0) continue;
      if (slice.table === undefined || (yield* this.#readers.of(slice.table).uncachedBlocksOf(key))) return;
    }
  }
}
