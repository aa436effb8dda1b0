import { EMPTY_BYTES, Scratch } from '@flotilla/base';
import { PAGE_HEADER_BYTES } from '../../btree/page.ts';

/**
 * LMDB gives a large value whole pages. Versions 0.1.0 and 0.2.0 split a value that reaches a little into one more page:
 * its head fills its pages exactly, and its tail lies under the same key in a separate table. Only its length marks a
 * head; the checksum of the value covers both parts.
 */

/** Larger values are never split. */
const HEAD_PAGES_MAX = 4;
/** A tail takes at most this part of a page. */
const TAILS_PER_PAGE = 4;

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
