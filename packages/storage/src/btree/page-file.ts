import { closeSync, fstatSync, openSync } from 'node:fs';
import { assert, CorruptionError, isReadError } from '@flotilla/base';
import { type MetaPages, readMetaPages } from '../lmdb/meta-pages.ts';
import { readConfirmed } from '../read-errors/read-again.ts';

/** Reads the pages of an LMDB data file. Unlike a memory map, it cannot crash the process. */
export class PageFile {
  readonly pageBytes: number;
  readonly #descriptor: number;
  #isClosed = false;

  constructor(path: string, pageBytes: number, mode: 'r' | 'r+') {
    this.#descriptor = openSync(path, mode);
    this.pageBytes = pageBytes;
  }

  pageCount(): number {
    return Math.ceil(fstatSync(this.#descriptor).size / this.pageBytes);
  }

  /** Throws `CorruptionError`. */
  metaPages(): MetaPages {
    assert(!this.#isClosed, 'the data file is closed');
    let metas: MetaPages | undefined;
    try {
      metas = readMetaPages(this.#descriptor);
    } catch (cause) {
      throw readError(0, cause);
    }
    if (metas === undefined) throw new CorruptionError('the data file is corrupt: a meta page is invalid');
    return metas;
  }

  /** Fills `into` from the start of the page. Throws `CorruptionError`. */
  read(number: number, into: Uint8Array): void {
    assert(!this.#isClosed, 'the data file is closed');
    // A read that reaches a bad sector returns the bytes before it. Only the next one reports the error.
    for (let at = 0, bytes = 0; at < into.length; at += bytes) {
      try {
        bytes = readConfirmed(this.#descriptor, into.subarray(at), number * this.pageBytes + at);
      } catch (cause) {
        throw readError(number, cause);
      }
      if (bytes === 0) throw corruptPage(number, 'lies beyond the end of the file');
    }
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
  }
}

function readError(page: number, cause: unknown): unknown {
  return isReadError(cause)
    ? new CorruptionError(`page ${page} of the data file cannot be read (I/O error)`, { page }, { cause })
    : cause;
}

export function corruptPage(page: number, problem: string): CorruptionError {
  return new CorruptionError(`the data file is corrupt: page ${page} ${problem}`, { page });
}
