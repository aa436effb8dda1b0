import { EMPTY_BYTES } from './bytes.ts';

/** What is longer is rare, and gets memory of its own instead of being kept for ever. */
const KEPT_BYTES_MAX = 16_384;

/**
 * Memory for one short-lived byte string at a time. Even a view costs as much as copying a small record, so the last one
 * is handed out again while the length stays the same.
 */
export class Scratch {
  #memory: Uint8Array = EMPTY_BYTES;
  #view: Uint8Array = EMPTY_BYTES;

  /** Valid until the next call. The bytes are not cleared: fill all of them. */
  take(length: number): Uint8Array {
    if (length === this.#view.length) return this.#view;
    if (length > KEPT_BYTES_MAX) return new Uint8Array(length);
    if (length > this.#memory.length) this.#memory = new Uint8Array(Math.min(2 * length, KEPT_BYTES_MAX));
    this.#view = this.#memory.subarray(0, length);
    return this.#view;
  }
}
