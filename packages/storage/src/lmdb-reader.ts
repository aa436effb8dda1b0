import { mkdtempSync, realpathSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CorruptionError, EMPTY_BYTES, equalBytes, FlotillaError, plainBytes } from '@flotilla/base';
import * as lmdb from 'lmdb';
import { checkFileLength } from './btree/check-file.ts';
import { mapFault } from './lmdb/map-size.ts';
import { fleeting, type LmdbTable, tableOptions } from './lmdb-environment.ts';
import { storedRange } from './lmdb-range.ts';
import { checkMetaPages } from './meta-pages.ts';

/**
 * One LMDB environment that is read and left as it is, to the last byte. LMDB wants to write a lock file even for
 * that, so it is shown a folder of its own, which holds nothing but a link to the data and is gone again as soon as
 * both files are open. Nobody else may use the environment meanwhile: the lock of the data directory sees to it.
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
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-read-'));
    try {
      symlinkSync(this.#file, join(folder, 'data.mdb'));
      this.#root = lmdb.open<Uint8Array, Uint8Array>({
        ...tableOptions,
        path: folder,
        readOnly: true,
        // As its store does: what was not brought to the disk whole is not believed.
        safeRestore: true,
        overlappingSync: false,
        noSubdir: false,
        mapSize: mapBytes,
        maxDbs: 8,
      } as lmdb.RootDatabaseOptionsWithPath);
    } finally {
      rmSync(folder, { recursive: true });
    }
  }

  /** Undefined if there is no table of that name. Ranges of a fleeting one hand out values that are good until the next read. */
  table(name: string, isFleeting = false): LmdbTable | undefined {
    const options = isFleeting ? { ...tableOptions, encoder: fleeting } : { ...tableOptions };
    return this.guard(() => {
      try {
        return this.#root.openDB(name, options as lmdb.DatabaseOptions);
      } catch (error) {
        if ((error as Error).message === 'Database not found') return undefined;
        throw error;
      }
    });
  }

  /** Runs a read of a table; where LMDB fails, it throws `CorruptionError`. */
  guard<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw error instanceof FlotillaError ? error : this.#unreadable(error);
    }
  }

  /** Stored pairs of [from, to) in either direction. Throws `CorruptionError` where LMDB cannot go on. */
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
      // Damaged pages can end a walk without a word; seen from the other end there is more then.
      for (const { key } of storedRange(table, from, to, !reverse)) {
        if (!equalBytes(key, last)) throw new Error('keys are out of reach');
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

  /** What can be seen of the file as a whole; empty if nothing is wrong with it. */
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
      `${this.path} cannot be read on: ${(cause as Error).message}; pages of the file are damaged`,
      { environment: this.path },
      { cause },
    );
  }
}
