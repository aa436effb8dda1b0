import { EMPTY_BYTES } from './bytes.ts';

/**
 * A reusable buffer for one short-lived byte string at a time. Creating a view costs as much as copying a
 * small record, so the last view is reused while the length is unchanged. The buffer never shrinks: for large
 * data, use one instance per process.
 */
export class Scratch {
  #memory: Uint8Array = EMPTY_BYTES;
  #view: Uint8Array = EMPTY_BYTES;

  /** Returns a buffer of this length, which is valid until the next call. The bytes are not cleared: fill all of them. */
  take(length: number): Uint8Array {
    if (length === this.#view.length) return this.#view;
    if (length > this.#memory.length) this.#memory = new Uint8Array(2 * length);
    this.#view = this.#memory.subarray(0, length);
    return this.#view;
  }
}
