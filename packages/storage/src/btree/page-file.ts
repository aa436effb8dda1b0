import { closeSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { assert, CorruptionError } from '@flotilla/base';

/** Direct access to the pages of an LMDB data file. Unlike a memory map, it cannot crash the process. */
export class PageFile {
  readonly pageBytes: number;
  readonly #descriptor: number;
  #isClosed = false;

  constructor(path: string, pageBytes: number) {
    this.#descriptor = openSync(path, 'r+');
    this.pageBytes = pageBytes;
  }

  pageCount(): number {
    return Math.ceil(fstatSync(this.#descriptor).size / this.pageBytes);
  }

  /** Fills `into` from the start of the page. Throws `CorruptionError`. */
  read(number: number, into: Uint8Array): void {
    assert(!this.#isClosed, 'the data file is closed');
    let bytes: number;
    try {
      bytes = readSync(this.#descriptor, into, 0, into.length, number * this.pageBytes);
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'EIO') throw cause;
      throw corruptPage(number, 'cannot be read (I/O error)');
    }
    if (bytes < into.length) throw corruptPage(number, 'lies beyond the end of the file');
  }

  /** Becomes durable with the next commit. */
  writeByte(number: number, at: number, value: number): void {
    writeSync(this.#descriptor, Uint8Array.of(value), 0, 1, number * this.pageBytes + at);
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
  }
}

export function corruptPage(page: number, problem: string): CorruptionError {
  return new CorruptionError(`the data file is corrupt: page ${page} ${problem}`, { page });
}
