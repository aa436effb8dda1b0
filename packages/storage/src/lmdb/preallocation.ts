import { closeSync, fstatSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const zeros = new Uint8Array(32 * 1024);
/** The pages of the commit record and of the free list. */
const FIXED_BYTES = 64 * 1024;
/** Pages may be half empty, and a value may take a page of its own. */
const PAGE_OVERHEAD = 4;

/**
 * Allocates the space of a transaction before it begins, by appending zeros to the file. LMDB must not meet a full disk:
 * it reports a short write as `EIO`, which is fatal. The zeros also cover pages that LMDB allocated and freed without
 * writing; a file that ends before them appears truncated.
 */
export class Preallocator {
  readonly #fd: number;

  constructor(path: string) {
    this.#fd = openSync(join(path, 'data.mdb'), 'r+');
  }

  /** What the file lacks for a transaction that copies every used page and adds `addedBytes` of records. */
  missingBytes(usedBytes: number, addedBytes: number): number {
    const { size } = fstatSync(this.#fd);
    return Math.max(0, 2 * Math.min(usedBytes, size) + PAGE_OVERHEAD * addedBytes + FIXED_BYTES - size);
  }

  /** Appends zeros to the file. Call it only between transactions. What it has appended stays if it throws. */
  append(bytes: number): void {
    let { size } = fstatSync(this.#fd);
    for (const end = size + bytes; size < end;) size += writeSync(this.#fd, zeros, 0, zeros.length, size);
  }

  close(): void {
    closeSync(this.#fd);
  }
}
