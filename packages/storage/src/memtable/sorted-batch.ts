import { compareBytes, type Scratch } from '@flotilla/base';
import { RecordCursor, type SortedRecords } from '@flotilla/ports';
import { keyBytesMax } from '../limits.ts';

/** A copy of ingested records, which serves reads until they are in a table. */
export class SortedBatch implements SortedRecords {
  readonly prefix: Uint8Array;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly records: Uint8Array<ArrayBuffer>;
  readonly #cursor: RecordCursor;
  /** Where each record begins. Built by the first read, because most batches are never read. */
  #starts: Uint32Array | undefined;

  constructor({ prefix, from, to, records }: SortedRecords) {
    this.prefix = new Uint8Array(prefix);
    // Truncating a bound to this length preserves its order among the keys.
    this.from = new Uint8Array(from.subarray(0, keyBytesMax + 1));
    this.to = new Uint8Array(to.subarray(0, keyBytesMax + 1));
    this.records = new Uint8Array(records);
    this.#cursor = new RecordCursor(this.records);
  }

  get count(): number {
    return this.#index().length;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const at = this.firstFrom(key);
    if (at === this.count || compareBytes(key.subarray(0, this.prefix.length), this.prefix) !== 0)
      return undefined;
    return this.#compare(at, key) === 0 ? this.#cursor.value() : undefined;
  }

  /** The position of the first record at or above `key`, or `count`. */
  firstFrom(key: Uint8Array): number {
    const order = compareBytes(key.subarray(0, this.prefix.length), this.prefix);
    if (order !== 0) return order < 0 ? 0 : this.count;
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#compare(middle, key) >= 0) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  key(at: number, scratch: Scratch): Uint8Array {
    const { prefix } = this;
    const suffix = this.#select(at).suffix();
    const key = scratch.take(prefix.length + suffix.length);
    key.set(prefix);
    key.set(suffix, prefix.length);
    return key;
  }

  value(at: number): Uint8Array {
    return this.#select(at).value();
  }

  /** Returns the memory now. A batch lives so long that only a full garbage collection would free it. */
  free(): void {
    (this.records.buffer as ArrayBuffer).transfer(0);
  }

  /** Compares the key of a record with `key`, which must begin with the prefix. */
  #compare(at: number, key: Uint8Array): number {
    return this.#select(at).compareTo(key, this.prefix.length, key.length - this.prefix.length);
  }

  #select(at: number): RecordCursor {
    this.#cursor.next(this.#index()[at]);
    return this.#cursor;
  }

  #index(): Uint32Array {
    if (this.#starts !== undefined) return this.#starts;
    const starts: number[] = [];
    for (const cursor = new RecordCursor(this.records); cursor.next();) starts.push(cursor.start);
    this.#starts = Uint32Array.from(starts);
    return this.#starts;
  }
}
