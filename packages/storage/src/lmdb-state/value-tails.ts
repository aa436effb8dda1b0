import { EMPTY_BYTES, Scratch } from '@flotilla/base';
import { PAGE_HEADER_BYTES } from '../btree/page.ts';

/**
 * LMDB gives a large value whole pages. Values of 4, 8 or 16 KiB, which are common, reach a few bytes into one more page
 * with their headers. Such a value is split: its head fills its pages exactly, and its tail lies under the same key in a
 * separate table (decision 59). Only its length marks a head; the checksum of the value covers both parts.
 */

/**
 * For larger values, saving one page is not worth a second lookup and a copy per read. Part of the disk
 * format.
 */
const HEAD_PAGES_MAX = 4;
/** Tails share pages, which may be half empty: only a short one costs much less than a page of its own. */
const TAILS_PER_PAGE = 4;

/** Where a stored value of this length is split; its length if it has no tail. */
export function headBytesOf(storedBytes: number, pageBytes: number): number {
  const tailBytes = (PAGE_HEADER_BYTES + storedBytes) % pageBytes;
  const headBytes = storedBytes - tailBytes;
  return tailBytes <= pageBytes / TAILS_PER_PAGE && fillsPages(headBytes, pageBytes)
    ? headBytes
    : storedBytes;
}

function fillsPages(bytes: number, pageBytes: number): boolean {
  const pages = (PAGE_HEADER_BYTES + bytes) / pageBytes;
  return pages >= 1 && pages <= HEAD_PAGES_MAX && Number.isInteger(pages);
}

/** Reassembles split values. */
export class TailJoiner {
  readonly #pageBytes: number;
  readonly #tailOf: (key: Uint8Array) => Uint8Array | undefined;
  readonly #joined = new Scratch();

  constructor(pageBytes: number, tailOf: (key: Uint8Array) => Uint8Array | undefined) {
    this.#pageBytes = pageBytes;
    this.#tailOf = tailOf;
  }

  isHead(stored: Uint8Array): boolean {
    return fillsPages(stored.length, this.#pageBytes);
  }

  /** The whole value of which `stored` was just read; valid until the next read. */
  join(key: Uint8Array, stored: Uint8Array): Uint8Array {
    if (!this.isHead(stored)) return stored;
    // Copy the head first: the tail may be read into the same memory.
    const joined = this.#joined.take(stored.length + this.#pageBytes / TAILS_PER_PAGE);
    joined.set(stored);
    // A value can fill its pages without a tail. The checksum detects a lost or oversized tail.
    const tail = (this.#tailOf(key) ?? EMPTY_BYTES).subarray(0, joined.length - stored.length);
    joined.set(tail, stored.length);
    return joined.subarray(0, stored.length + tail.length);
  }
}
