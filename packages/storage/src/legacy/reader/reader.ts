import { realpathSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, EMPTY_BYTES, equalBytes, FlotillaError, plainBytes } from '@flotilla/base';
import * as lmdb from 'lmdb';
import { checkFileLength } from '../../btree/check-file.ts';
import { type LmdbTable, tableOptions, zeroCopyEncoder } from '../../lmdb/environment.ts';
import { mapFault } from '../../lmdb/map-size.ts';
import { checkMetaPages } from '../../lmdb/meta-pages.ts';
import { storedRange } from './range.ts';
import { makeScratchDirectory } from './scratch-directory.ts';

/**
 * Reads an LMDB environment without modifying its directory. LMDB writes a lock file even in read-only mode,
 * so it opens a temporary directory with a symbolic link to the data file. The caller must hold the data
 * directory's lock, because no other process may use the environment concurrently.
 */
export class LmdbReader {
  readonly path: string;
  readonly #file: string;
  readonly #root: lmdb.RootDatabase<Uint8Array, Uint8Array>;

  constructor(path: string) {
    this.path = path;
    this.#file = realpathSync(join(path, 'data.mdb'));
    this.guard(() => checkMetaPages(this.#file));
    const mapBytes = statSync(this.#file).size;
    const fault = mapFault(path, mapBytes);
    if (fault !== undefined) throw fault;
    const directory = makeScratchDirectory();
    try {
      symlinkSync(this.#file, join(directory, 'data.mdb'));
      this.#root = lmdb.open<Uint8Array, Uint8Array>({
        ...tableOptions,
        path: directory,
        readOnly: true,
        // Like a running store, ignore commits that were not fully synced.
        safeRestore: true,
        overlappingSync: false,
        noSubdir: false,
        mapSize: mapBytes,
        maxDbs: 8,
      } as lmdb.RootDatabaseOptionsWithPath);
    } finally {
      rmSync(directory, { recursive: true });
    }
  }

  /**
   * Returns undefined if there is no such table. With `isZeroCopy`, range values are valid only until the
   * next read.
   */
  table(name: string, isZeroCopy = false): LmdbTable | undefined {
    const options = isZeroCopy ? { ...tableOptions, encoder: zeroCopyEncoder } : { ...tableOptions };
    return this.guard(() => {
      try {
        return this.#root.openDB(name, options as lmdb.DatabaseOptions);
      } catch (error) {
        if ((error as Error).message === 'Database not found') return undefined;
        throw error;
      }
    });
  }

  /** Runs a read and converts LMDB errors to `CorruptionError`. */
  guard<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw error instanceof FlotillaError ? error : this.#unreadable(error);
    }
  }

  /** Yields the pairs of [from, to) in either direction. Throws `CorruptionError` if LMDB cannot continue. */
  *range(
    table: LmdbTable,
    from: Uint8Array,
    to?: Uint8Array,
    reverse = false,
  ): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
    let last: Uint8Array = EMPTY_BYTES;
    try {
      for (const pair of storedRange(table, from, to, reverse)) {
        last = plainBytes(pair.key);
        yield { key: last, value: plainBytes(pair.value) };
      }
      // A corrupt page can end the iteration silently, so compare with the first key from the other end.
      for (const { key } of storedRange(table, from, to, !reverse)) {
        if (!equalBytes(key, last)) throw new Error('some keys are unreachable');
        break;
      }
    } catch (error) {
      throw this.#unreadable(error);
    }
  }

  pageBytes(): number {
    return (this.#root.getStats() as { readonly pageSize: number }).pageSize;
  }

  /** Bytes up to the end of the last page that was ever used. */
  usedBytes(): number {
    const { lastPageNumber, pageSize } = this.#root.getStats() as {
      readonly lastPageNumber: number;
      readonly pageSize: number;
    };
    return (lastPageNumber + 1) * pageSize;
  }

  /** Describes a truncation of the file; empty if there is none. */
  shortage(): string {
    try {
      this.guard(() => checkFileLength(this.#file));
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  }

  close(): Promise<void> {
    return this.#root.close();
  }

  #unreadable(cause: unknown): CorruptionError {
    return new CorruptionError(
      `reading ${this.path} failed: ${(cause as Error).message}; the file has corrupt pages`,
      { environment: this.path },
      { cause },
    );
  }
}
