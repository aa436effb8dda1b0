import { compareBytes, Scratch } from '@flotilla/base';
import type { IngestedBatches } from './ingested-batches.ts';
import { NO_ITEM } from './key-index.ts';
import type { Memtable } from './memtable.ts';
import { PackedKey } from './packed-key.ts';
import type { SortedBatch } from './sorted-batch.ts';

/** The writes or the ingested records of one memtable, in the order of a scan. */
interface Source {
  /** Returns the next key, valid until the next call, or undefined at the end. */
  next(): Uint8Array | undefined;
  value(): Uint8Array | undefined;
}

interface Part {
  readonly source: Source;
  /** Undefined once the source has nothing more in the range. */
  key: Uint8Array | undefined;
}

const packedStart = new PackedKey();

class WriteSource implements Source {
  readonly #table: Memtable;
  readonly #next: () => number;
  #item = NO_ITEM;

  constructor(table: Memtable, start: Uint8Array | undefined, reverse: boolean) {
    this.#table = table;
    this.#next = table.walk(start && packedStart.set(start), reverse);
  }

  next(): Uint8Array | undefined {
    this.#item = this.#next();
    return this.#item === NO_ITEM ? undefined : this.#table.key(this.#item);
  }

  value(): Uint8Array | undefined {
    return this.#table.value(this.#item);
  }
}

class BatchSource implements Source {
  readonly #batches: readonly SortedBatch[];
  readonly #step: number;
  readonly #key = new Scratch();
  #batchAt: number;
  #at: number;

  constructor(batches: IngestedBatches, start: Uint8Array | undefined, reverse: boolean) {
    this.#batches = batches.all;
    this.#step = reverse ? -1 : 1;
    this.#batchAt = start === undefined ? batches.all.length : batches.firstEndingAbove(start);
    const first = (start && this.#batches[this.#batchAt]?.firstFrom(start)) ?? 0;
    this.#at = reverse ? first : first - 1;
  }

  next(): Uint8Array | undefined {
    this.#at += this.#step;
    let batch = this.#batches[this.#batchAt];
    if (batch === undefined || this.#at < 0 || this.#at === batch.count) {
      this.#batchAt += this.#step;
      batch = this.#batches[this.#batchAt];
      if (batch === undefined) return undefined;
      this.#at = this.#step > 0 ? 0 : batch.count - 1;
    }
    return batch.key(this.#at, this.#key);
  }

  value(): Uint8Array {
    return (this.#batches[this.#batchAt] as SortedBatch).value(this.#at);
  }
}

/**
 * Merges the latest writes in [from, to) from several memtables, in either direction. They must not change
 * during the iteration.
 */
export class TableCursor {
  /** The newest first. */
  readonly #parts: Part[] = [];
  readonly #end: Uint8Array | undefined;
  readonly #reverse: boolean;
  #current: Part | undefined;

  /** `tables`: the newest first. `to` undefined: to the end. */
  constructor(tables: readonly Memtable[], from: Uint8Array, to: Uint8Array | undefined, reverse: boolean) {
    const start = reverse ? to : from;
    this.#end = reverse ? from : to;
    this.#reverse = reverse;
    for (const table of tables) {
      if (table.keyCount > 0) this.#add(new WriteSource(table, start, reverse));
      if (table.batches.overlaps(from, to)) this.#add(new BatchSource(table.batches, start, reverse));
    }
    this.#choose();
  }

  /** The current key, or undefined at the end. Valid until `advance`. */
  get key(): Uint8Array | undefined {
    return this.#current?.key;
  }

  /** The current value, or undefined if the key is deleted. */
  get value(): Uint8Array | undefined {
    return this.#current?.source.value();
  }

  /** Negative if the cursor is before `key` in scan order, 0 at it, and positive after it or at the end. */
  compareTo(key: Uint8Array): number {
    const own = this.key;
    if (own === undefined) return 1;
    return this.#reverse ? compareBytes(key, own) : compareBytes(own, key);
  }

  advance(): void {
    if (this.#current !== undefined) this.#step(this.#current);
    this.#choose();
  }

  #add(source: Source): void {
    const part: Part = { source, key: undefined };
    this.#step(part);
    this.#parts.push(part);
  }

  #choose(): void {
    this.#current = undefined;
    for (const part of this.#parts) {
      if (part.key === undefined) continue;
      const order = this.compareTo(part.key);
      if (order > 0) this.#current = part;
      // A newer table has the same key.
      else if (order === 0) this.#step(part);
    }
  }

  #step(part: Part): void {
    const key = part.source.next();
    part.key = key !== undefined && this.#isInRange(key) ? key : undefined;
  }

  #isInRange(key: Uint8Array): boolean {
    if (this.#end === undefined) return true;
    const isBelow = compareBytes(key, this.#end) < 0;
    return this.#reverse ? !isBelow : isBelow;
  }
}
