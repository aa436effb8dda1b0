import { assert, CorruptionError, isReadError, REBUILD_ADVICE } from '@flotilla/base';
import { checkPages } from '../../btree/check-file.ts';
import { Commit } from '../../btree/commit.ts';
import { TreeCursor } from '../../btree/cursor.ts';
import type { PageFile } from '../../btree/page-file.ts';
import type { SpaceRetry } from '../../datadir/disk-reserve.ts';
import type { LmdbEnvironment, LmdbTable } from '../../lmdb/environment.ts';
import { Preallocator } from '../../lmdb/preallocation.ts';
import { LmdbWriter } from '../../lmdb/writer.ts';
import type { CatalogEntry } from '../ports.ts';
import { emptyCatalog } from '../tree/catalog.ts';

const TABLE = 'catalog';

/** Reads the entries without LMDB, which would crash on a corrupt page. Throws `CorruptionError`. */
export function readCatalog(file: PageFile): CatalogEntry[] {
  const cursor = new TreeCursor(file, new Commit(file).table(TABLE), { isStrict: true });
  return Array.from(cursor.all(), (index) => ({
    key: Uint8Array.from(cursor.leaf.key(index)),
    value: Uint8Array.from(cursor.value(index)),
  }));
}

/** Gives a new environment an empty catalog. Opening never does, so a lost catalog cannot pass for an empty state. */
export async function initializeCatalog(environment: LmdbEnvironment): Promise<void> {
  const table = environment.table(TABLE);
  if (table.getKeysCount() === 0) await environment.batch(() => write(table, emptyCatalog()));
}

/** The catalog in an LMDB environment, which it closes. */
export class LmdbCatalog {
  readonly #environment: LmdbEnvironment;
  readonly #table: LmdbTable;
  readonly #writer: LmdbWriter;
  readonly #preallocator: Preallocator;
  readonly #space: SpaceRetry | undefined;

  constructor(environment: LmdbEnvironment, space?: SpaceRetry) {
    this.#environment = environment;
    this.#table = environment.table(TABLE);
    this.#writer = new LmdbWriter(environment, environment.table('meta'));
    this.#preallocator = new Preallocator(environment.path);
    this.#space = space;
  }

  /** Commits changes of the catalog. On a full disk, it waits for space before LMDB begins to write. */
  commit(changes: readonly CatalogEntry[], done: (failure: Error | undefined) => void): void {
    const environment = this.#environment;
    const { keyBytesMax } = environment;
    assert(
      changes.every(({ key }) => key.length > 0 && key.length <= keyBytesMax),
      'LMDB accepts every key, so that no part of the changes is committed alone',
    );
    // A changed file must not be extended.
    const fault = environment.file.check() ?? this.#checkPages();
    if (fault !== undefined) {
      setImmediate(done, fault);
      return;
    }
    const addedBytes = changes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    let missing = 0;
    try {
      missing = this.#preallocator.missingBytes(environment.usedBytes(), addedBytes);
      this.#preallocator.append(missing);
    } catch (cause) {
      if (this.#space?.retry(this, cause, missing, () => this.commit(changes, done)) !== true)
        setImmediate(
          done,
          new Error(`the catalog in ${environment.path} cannot grow: ${String(cause)}`, { cause }),
        );
      return;
    }
    this.#space?.resumed(this);
    void this.#writer.commit(() => write(this.#table, changes)).then(done);
  }

  /** Closes the catalog. No commit may be running. */
  close(): Promise<void> {
    this.#preallocator.close();
    return this.#environment.close();
  }

  /** Checks the pages of the catalog. LMDB trusts every page, and can crash the process on a corrupt one. */
  #checkPages(): Error | undefined {
    const { path } = this.#environment;
    try {
      checkPages(this.#environment.pages(), 'state/tables');
      return undefined;
    } catch (cause) {
      if (!(cause instanceof CorruptionError))
        return new Error(`the catalog in ${path} cannot be checked: ${String(cause)}`, { cause });
      const advice = isReadError(cause) ? 'Start the store again when the disk works' : REBUILD_ADVICE;
      const message = `the catalog in ${path} cannot be written: ${cause.message}. Check the disk. ${advice}`;
      return new CorruptionError(message, cause.details, { cause });
    }
  }
}

function write(table: LmdbTable, changes: readonly CatalogEntry[]): void {
  for (const { key, value } of changes) {
    if (value === undefined) table.remove(key);
    else table.put(key, value);
  }
}
