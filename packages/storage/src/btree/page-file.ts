import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { assert, CorruptionError } from '@flotilla/base';
import { type MetaPages, readMetaPages } from '../lmdb/meta-pages.ts';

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
    let bytes: number;
    try {
      bytes = readSync(this.#descriptor, into, 0, into.length, number * this.pageBytes);
    } catch (cause) {
      throw readError(number, cause);
    }
    if (bytes < into.length) throw corruptPage(number, 'lies beyond the end of the file');
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
  }
}

function readError(page: number, cause: unknown): unknown {
  return (cause as NodeJS.ErrnoException).code === 'EIO'
    ? corruptPage(page, 'cannot be read (I/O error)')
    : cause;
}

export function corruptPage(page: number, problem: string): CorruptionError {
  return new CorruptionError(`the data file is corrupt: page ${page} ${problem}`, { page });
}
