import { type ByteView, viewOf } from '@flotilla/base';
import type { Page } from './page.ts';

/** A reusable copy of a key, which is compared with the keys of a page in place, four bytes at a time. */
export class SearchKey {
  readonly #bytes: Uint8Array;
  readonly #view: ByteView;
  #length = 0;

  constructor(pageBytes: number) {
    this.#bytes = new Uint8Array(pageBytes);
    this.#view = viewOf(this.#bytes);
  }

  set(key: Uint8Array): this {
    // No stored key fills a page, so truncation does not change any comparison.
    this.#length = Math.min(key.length, this.#bytes.length);
    this.#bytes.set(key.length > this.#length ? key.subarray(0, this.#length) : key);
    return this;
  }

  /** Negative if the page's key at `index` sorts before this key. */
  compare(page: Page, index: number): number {
    return page.compare(index, this.#view, 0, this.#length);
  }
}
