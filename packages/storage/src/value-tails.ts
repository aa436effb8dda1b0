import { EMPTY_BYTES, keyAfter, Scratch } from '@flotilla/base';
import type { LmdbTable, LmdbTransaction } from './lmdb-environment.ts';
import { readShared, soundRange } from './lmdb-range.ts';

/** What LMDB takes of the first page of a large value. Part of the disk format, as is the next number. */
const PAGE_HEADER_BYTES = 24;
/** Beyond so many pages, the one that is saved is not worth a second search and a copy for each read. */
const HEAD_PAGES_MAX = 4;
/** Tails share pages, which may be half empty: only a short one costs much less than a page of its own. */
const TAILS_PER_PAGE = 4;

/**
 * LMDB gives a large value whole pages. Values of 4, 8 or 16 KiB, which people like, reach a few bytes into one more page
 * with their headers. Such a value is cut: its head fills its pages exactly, and its tail lies under the same key in a table of
 * its own (decision 59). Nothing marks a head but its length; the checksum of the value covers both parts.
 */
export class ValueTails {
  readonly #table: LmdbTable;
  readonly #pageBytes: number;
  readonly #joined = new Scratch();
  /** Undefined until a write of the transaction asks. A store without tails pays nothing for them. */
  #isUsed: boolean | undefined;

  /** `table`: a fleeting one. */
  constructor(table: LmdbTable, pageBytes: number) {
    this.#table = table;
    this.#pageBytes = pageBytes;
  }

  /** A transaction begins: the last one may have removed the last tail. */
  begin(): void {
    this.#isUsed = undefined;
  }

  /** Inside a transaction: stores the tail of the value in place of any former one, and returns the head, as a view. */
  cut(key: Uint8Array, value: Uint8Array): Uint8Array {
    const tailBytes = (PAGE_HEADER_BYTES + value.length) % this.#pageBytes;
    const headBytes = value.length - tailBytes;
    if (tailBytes === 0 || tailBytes > this.#pageBytes / TAILS_PER_PAGE || !this.#isHead(headBytes)) {
      this.remove(key);
      return value;
    }
    this.#isUsed = true;
    this.#table.put(key, value.subarray(headBytes));
    return value.subarray(0, headBytes);
  }

  /** Inside a transaction. */
  remove(key: Uint8Array): void {
    this.#isUsed ??= this.#first(EMPTY_BYTES, undefined) !== undefined;
    if (this.#isUsed) this.#table.remove(key);
  }

  /**
   * The whole value of which `stored` was just read, in `transaction` if one is named; valid until the next read. Throws
   * `CorruptionError` where LMDB cannot go on.
   */
  join(key: Uint8Array, stored: Uint8Array, transaction?: LmdbTransaction): Uint8Array {
    if (!this.#isHead(stored.length)) return stored;
    // First the head: the tail is read into the very memory in which it lies.
    const joined = this.#joined.take(stored.length + this.#pageBytes / TAILS_PER_PAGE);
    joined.set(stored);
    // A value may fill its pages by itself. If its tail is lost instead, or too long, the checksum says so.
    const tail = (this.#tail(key, transaction) ?? EMPTY_BYTES).subarray(0, joined.length - stored.length);
    joined.set(tail, stored.length);
    return joined.subarray(0, stored.length + tail.length);
  }

  #isHead(bytes: number): boolean {
    const pages = (PAGE_HEADER_BYTES + bytes) / this.#pageBytes;
    return Number.isInteger(pages) && pages >= 1 && pages <= HEAD_PAGES_MAX;
  }

  #tail(key: Uint8Array, transaction: LmdbTransaction | undefined): Uint8Array | undefined {
    if (transaction === undefined) return readShared(this.#table, key);
    // Only ranges keep to the transaction that they are told while another one writes.
    return this.#first(key, keyAfter(key), transaction);
  }

  #first(
    from: Uint8Array,
    to: Uint8Array | undefined,
    transaction?: LmdbTransaction,
  ): Uint8Array | undefined {
    const [pair] = soundRange(this.#table, from, to, false, transaction);
    return pair?.value;
  }
}
