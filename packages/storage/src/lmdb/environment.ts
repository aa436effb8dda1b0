import { accessSync, constants, statSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '@flotilla/base';
import * as lmdb from 'lmdb';
// Tables load it on first use. Without its binary, a store must fail before it opens its data.
import 'lz4-napi';
import { checkFileLength } from '../btree/check-file.ts';
import { PageFile } from '../btree/page-file.ts';
import { FileGuard } from './file-guard.ts';
import { describeFlags } from './flags.ts';
import { bytesAfterTransaction, initialMapBytes, mapFault } from './map-size.ts';

/** Writes run inside `batch`, whose promise reports the outcome of all of them. */
export interface LmdbTable extends Omit<lmdb.Database<Uint8Array, Uint8Array>, 'put' | 'remove'> {
  put(key: Uint8Array, value: Uint8Array): void;
  remove(key: Uint8Array): void;
}

/**
 * One LMDB environment, opened under rule L1: a commit is visible only after it is durable, an unflushed meta
 * page is never trusted, and values are stored without encoding, compression or caching.
 */
export class LmdbEnvironment {
  readonly path: string;
  readonly file: FileGuard;
  readonly #root: lmdb.RootDatabase<Uint8Array, Uint8Array>;
  readonly #tables = new Map<string, LmdbTable>();
  /** A lower bound: LMDB grows the map by itself. */
  #mapBytes: number;
  #pages: PageFile | undefined;

  /** `pageBytes` applies only to a new file, and defaults to the page size of the machine. */
  constructor(path: string, pageBytes?: number) {
    this.path = path;
    const data = join(path, 'data.mdb');
    const isNew = (statSync(data, { throwIfNoEntry: false })?.size ?? 0) === 0;
    this.#mapBytes = initialMapBytes(path, isNew ? 0 : checkFileLength(data));
    checkLockFile(path);
    this.#root = lmdb.open<Uint8Array, Uint8Array>({
      path,
      ...fixedOptions,
      mapSize: this.#mapBytes,
      pageSize: pageBytes,
      maxDbs: 8,
      maxReaders: 32,
    } as lmdb.RootDatabaseOptionsWithPath);
    const { wrong } = this.flags();
    assert(
      wrong.length === 0,
      () => `LMDB at ${path} runs with ${wrong.join(', ')}: commits could be lost (rule L1)`,
    );
    this.file = new FileGuard(data);
  }

  /** Set if the next transaction may exceed this fraction of the map, and a larger map would not fit the address space. */
  growthFault(fraction = 1): Error | undefined {
    const neededBytes = bytesAfterTransaction(this.file.usedBytes);
    if (neededBytes <= fraction * this.#mapBytes) return undefined;
    this.#mapBytes = (this.#root.getStats() as { readonly mapSize: number }).mapSize;
    if (neededBytes <= fraction * this.#mapBytes) return undefined;
    return mapFault(this.path, 2 * Math.max(neededBytes, this.#mapBytes));
  }

  /**
   * The table that lists all others. Every transaction rewrites its single page, so a small record there is
   * free.
   */
  get main(): LmdbTable {
    return this.#root;
  }

  /** Opens a named table. The set of tables is fixed and independent of the groups. */
  table(name: string): LmdbTable {
    return this.#tables.getOrInsertComputed(name, () =>
      this.#root.openDB<Uint8Array, Uint8Array>(name, { ...tableOptions } as lmdb.DatabaseOptions),
    );
  }

  /** The flags that are in effect, as LMDB itself reports them. */
  flags(): { readonly value: number; readonly wrong: readonly string[] } {
    const inside = this.#root as unknown as { readonly env: { readonly address: number } };
    const { nativeAddon } = lmdb as unknown as {
      readonly nativeAddon: { getEnvFlags(address: number): number };
    };
    return describeFlags(nativeAddon.getEnvFlags(inside.env.address));
  }

  /**
   * Runs the puts of `write` as one transaction. Resolves to true once it is durable. `write` must not throw, because LMDB
   * would commit its earlier puts.
   *
   * LMDB's other transactions make its writer thread wait for the event loop. `process.exit` waits for that thread, so it
   * would never return.
   */
  batch(write: () => void): Promise<boolean> {
    return this.#root.batch(write);
  }

  get keyBytesMax(): number {
    return (this.#root as unknown as { readonly maxKeySize: number }).maxKeySize;
  }

  /** Reads the data file without LMDB. Closed with the environment. */
  pages(): PageFile {
    this.#pages ??= new PageFile(join(this.path, 'data.mdb'), this.pageBytes(), 'r');
    return this.#pages;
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

  /** Makes later reads see all durable commits. */
  refresh(): void {
    this.#root.resetReadTxn();
  }

  close(): Promise<void> {
    this.#pages?.close();
    this.file.close();
    return this.#root.close();
  }
}

export const tableOptions = {
  encoding: 'binary',
  keyEncoding: 'binary',
  cache: false,
  compression: false,
} as const;

/** Returns views of LMDB's shared read buffer. By default, a range copies each value. */
export const zeroCopyEncoder = {
  encode: (value: Uint8Array): Uint8Array => value,
  decode: (shared: Uint8Array, bytes: number): Uint8Array =>
    new Uint8Array(shared.buffer, shared.byteOffset, bytes),
};

const fixedOptions = {
  ...tableOptions,
  overlappingSync: false,
  safeRestore: true,
  noSync: false,
  noMetaSync: false,
  mapAsync: false,
  useWritemap: false,
  noMemInit: false,
  noSubdir: false,
  // With this option LMDB wraps each batch in its own and drops that promise, so a failed commit would be an
  // unhandled rejection.
  eventTurnBatching: false,
} as const;

/** The binding crashes if it cannot open its lock file. Opening and closing it here would release this process's locks on it. */
function checkLockFile(directory: string): void {
  const existing = [join(directory, 'lock.mdb'), directory].find((path) =>
    statSync(path, { throwIfNoEntry: false }),
  );
  if (existing !== undefined) accessSync(existing, constants.R_OK | constants.W_OK);
}
