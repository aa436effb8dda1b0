import { compareBytes } from '@flotilla/base';
import { contains, type KeyRange } from '../key-range.ts';
import type { SortedBatch } from './sorted-batch.ts';

/** The ingested part of a memtable. Any put or deletion in the same memtable is newer. */
export class IngestedBatches {
  bytes = 0;
  /** In key order. No two ranges overlap. */
  #batches: SortedBatch[] = [];
  /** The batches of the open transaction. */
  #open: SortedBatch[] = [];

  get all(): readonly SortedBatch[] {
    return this.#batches;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    if (this.bytes === 0) return undefined;
    const batch = this.#batches[this.firstEndingAbove(key)];
    return batch === undefined || compareBytes(batch.from, key) > 0 ? undefined : batch.get(key);
  }

  /** Whether a batch overlaps the range, which is unbounded if `to` is undefined. */
  overlaps(from: Uint8Array, to: Uint8Array | undefined): boolean {
    const batch = this.#batches[this.firstEndingAbove(from)];
    return batch !== undefined && (to === undefined || compareBytes(batch.from, to) < 0);
  }

  /** The position of the first batch whose range ends above `key`, or the number of batches. */
  firstEndingAbove(key: Uint8Array): number {
    let low = 0;
    for (let high = this.#batches.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#batches[middle] as KeyRange).to, key) > 0) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Adds a batch, which must overlap no other. */
  add(batch: SortedBatch): void {
    this.#batches.splice(this.firstEndingAbove(batch.from), 0, batch);
    this.#open.push(batch);
    this.bytes += batch.records.length;
  }

  commit(): void {
    if (this.#open.length > 0) this.#open = [];
  }

  /** Undoes the open transaction within a range. */
  rollBack(range: KeyRange): void {
    for (const batch of this.#open.splice(0)) {
      if (contains(range, batch.from)) this.#remove(batch);
      else this.#open.push(batch);
    }
  }

  /** Moves the open transaction to `next`. */
  seal(next: IngestedBatches): void {
    for (const batch of this.#open.splice(0)) {
      this.#remove(batch);
      next.add(batch);
    }
  }

  clear(): void {
    for (const batch of this.#batches) batch.free();
    this.#batches = [];
    this.bytes = 0;
  }

  #remove(batch: SortedBatch): void {
    this.#batches.splice(this.firstEndingAbove(batch.from), 1);
    this.bytes -= batch.records.length;
  }
}
