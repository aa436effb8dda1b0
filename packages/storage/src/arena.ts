const chunkBytes = 256 * 1024;
const ownBytes = 64 * 1024;

/**
 * Allocates short-lived values as slices of large buffers. A chunk is garbage collected with its last slice.
 */
export class Arena {
  #chunk: Uint8Array = new Uint8Array(0);
  #at = 0;

  /** Allocates a slice. The bytes are not cleared: fill all of them. */
  take(bytes: number): Uint8Array {
    if (bytes > ownBytes) return new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer);
    if (this.#at + bytes > this.#chunk.length) {
      this.#chunk = new Uint8Array(Buffer.allocUnsafeSlow(chunkBytes).buffer);
      this.#at = 0;
    }
    const from = this.#at;
    this.#at = from + bytes;
    return this.#chunk.subarray(from, from + bytes);
  }
}
