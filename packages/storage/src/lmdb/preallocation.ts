import { close, fstatSync, ftruncate, openSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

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
  #disabled = false;

  constructor(path: string, usedBytes: () => number) {
    this.#fd = openSync(join(path, 'data.mdb'), 'r+');
    this.#usedBytes = usedBytes;
  }

  /** A failure disables preallocation; LMDB then grows the file. */
  async growIfDue(): Promise<void> {
    if (this.#disabled) return;
    const { size } = fstatSync(this.#fd);
    const ahead = size - this.#usedBytes();
    // Only a corrupt meta page exceeds the lower bound; the next transaction fails on it.
    if (ahead < -FILE_BYTES_MAX || ahead >= TARGET_BYTES) return;
    try {
      await promisify(ftruncate)(this.#fd, Math.max(size, this.#usedBytes()) + TARGET_BYTES);
    } catch {
      this.#disabled = true;
    }
  }

  close(): void {
    close(this.#fd);
  }
}
