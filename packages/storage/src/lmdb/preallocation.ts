import { close, fstatSync, ftruncate, openSync } from 'node:fs';
import { join } from 'node:path';

/** Target for the space after the last used page. */
const TARGET_BYTES = 8 * 1024 * 1024;
/** Far above any real file, and below the offsets that Node.js rejects. */
const FILE_BYTES_MAX = 2 ** 50;

/**
 * Keeps a sparse hole after the used part of an LMDB file. It covers pages that LMDB allocated and freed
 * without writing; a file that ends before them appears truncated.
 *
 * The file grows only between transactions, so the new size cannot cut off pages.
 */
export class Preallocator {
  readonly #fd: number;
  readonly #usedBytes: () => number;
  readonly #isReady: () => boolean;
  #disabled = false;
  #closed = false;

  constructor(path: string, usedBytes: () => number, isReady: () => boolean) {
    this.#fd = openSync(join(path, 'data.mdb'), 'r+');
    this.#usedBytes = usedBytes;
    this.#isReady = isReady;
  }

  isDue(): boolean {
    if (this.#disabled || this.#closed) return false;
    const ahead = fstatSync(this.#fd).size - this.#usedBytes();
    // Only a corrupt meta page exceeds the lower bound; the next transaction fails on it.
    return ahead >= -FILE_BYTES_MAX && ahead < TARGET_BYTES && this.#isReady();
  }

  /** A failure disables preallocation; LMDB then grows the file. */
  grow(done: () => void): void {
    const from = Math.max(fstatSync(this.#fd).size, this.#usedBytes());
    ftruncate(this.#fd, from + TARGET_BYTES, (failure) => {
      if (failure !== null) this.#disabled = true;
      done();
    });
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    close(this.#fd);
  }
}
