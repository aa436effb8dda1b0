import { join } from 'node:path';
import { CorruptionError } from '@flotilla/base';
import type { Timers } from '@flotilla/ports';
import { checkDataFile } from '../../btree/check-file.ts';
import { Commit } from '../../btree/commit.ts';
import { TreeCursor } from '../../btree/cursor.ts';
import { LmdbEnvironment, type LmdbTable } from '../../lmdb/environment.ts';
import { LmdbWriter, type WriterWork } from '../../lmdb/writer.ts';
import type { CatalogEntry, CatalogStore } from '../ports.ts';

/** Independent of the kernel's page size, which can be 64 KiB. */
const PAGE_BYTES = 4_096;

interface CatalogWork extends WriterWork {
  readonly changes: readonly CatalogEntry[];
}

/** The catalog in LMDB. LMDB crashes on a corrupt page, so the file is validated first and is read without LMDB. */
export class LmdbCatalog implements CatalogStore {
  readonly #environment: LmdbEnvironment;
  readonly #writer: LmdbWriter<CatalogWork>;

  private constructor(directory: string, timers: Timers) {
    this.#environment = new LmdbEnvironment(directory, PAGE_BYTES);
    const table = this.#environment.table('catalog');
    this.#writer = new LmdbWriter<CatalogWork>(
      this.#environment,
      this.#environment.table('meta'),
      { write: (works) => write(table, works), writeBackground: () => undefined },
      { timers, limits: { bytesMax: 0, putsMax: 0 }, ready: undefined },
    );
  }

  /** The directory must not hold a catalog. */
  static create(directory: string, timers: Timers): LmdbCatalog {
    return new LmdbCatalog(directory, timers);
  }

  /** Throws `CorruptionError`, or the error of a system call. */
  static open(directory: string, timers: Timers): LmdbCatalog {
    try {
      checkDataFile(join(directory, 'data.mdb'), 'catalog');
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).syscall !== undefined) throw cause;
      throw new CorruptionError(
        `the catalog of the state is corrupt: ${(cause as Error).message}`,
        {},
        { cause },
      );
    }
    return new LmdbCatalog(directory, timers);
  }

  read(): readonly CatalogEntry[] {
    const file = this.#environment.pages();
    const cursor = new TreeCursor(file, new Commit(file).table('catalog'), { isStrict: true });
    return Array.from(cursor.all(), (index) => ({
      key: Uint8Array.from(cursor.leaf.key(index)),
      value: Uint8Array.from(cursor.value(index)),
    }));
  }

  commit(changes: readonly CatalogEntry[], done: (failure: Error | undefined) => void): void {
    this.#writer.submit({ changes, done, bytes: 0, puts: changes.length });
  }

  async close(): Promise<void> {
    await this.#writer.close();
    await this.#environment.close();
  }
}

const CHANGES_PER_TURN = 512;

function* write(table: LmdbTable, works: readonly CatalogWork[]): Generator<number> {
  for (const [at, { key, value }] of works.flatMap(({ changes }) => changes).entries()) {
    if (at > 0 && at % CHANGES_PER_TURN === 0) yield 0;
    if (value === undefined) table.remove(key);
    else table.put(key, value);
  }
}
