import type { CorruptionError } from '@flotilla/base';
import { keyAfter } from '@flotilla/base';
import type { SalvagedState, StateView, Timers } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import type { Stored } from '../../memtable/table-stack.ts';
import { ALL_KEYS, intersection, isEmptyRange } from '../keys.ts';
import type { CatalogEntry } from '../ports.ts';
import { SalvagedTables } from '../salvage/salvaged-tables.ts';
import { TableReaders } from '../table/table-reader.ts';
import { decodeCatalog } from '../tree/catalog.ts';
import { CorruptRangeError } from '../tree/run-cursor.ts';
import { TreeReader } from '../tree/tree-reader.ts';
import type { Version } from '../tree/version.ts';
import { DirectoryFiles } from './directory-files.ts';

const limits = { indexCacheBytes: 64 * 1024 * 1024, blockCacheBytes: 0, openFilesMax: 64 };

/** Reads the tables of a stopped store. It neither merges nor removes files. */
export class StoppedTables implements Stored {
  readonly #version: Version;
  readonly #readers: TableReaders;
  readonly #reader: TreeReader;
  readonly #files: DirectoryFiles;
  #salvaged: SalvagedTables | undefined;

  /** Throws `CorruptionError` if the catalog is corrupt. */
  constructor(directory: string, catalog: readonly CatalogEntry[]) {
    this.#version = decodeCatalog(catalog).version;
    this.#files = new DirectoryFiles(directory);
    this.#readers = new TableReaders(this.#files, limits);
    this.#reader = new TreeReader(this.#readers);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#reader.get(this.#version, key);
  }

  walk(...[from, to, reverse, visit]: Parameters<Stored['walk']>): void {
    this.#reader.scan(this.#version, from, to, reverse, (key, value) => visit(key, () => value));
  }

  /** A view that skips corrupt ranges, and reports each one that a read meets. */
  intactRecords(onCorruption: (why: CorruptionError) => void): StateView {
    const scan: StateView['scan'] = (from, to, visit, options) => {
      const isReverse = options?.reverse === true;
      const reader = new TreeReader(this.#readers);
      const pending: KeyRange[] = [{ from, to: to ?? ALL_KEYS.to }];
      for (let range = pending.pop(); range !== undefined; range = pending.pop()) {
        let rest = range;
        try {
          reader.scan(this.#version, range.from, range.to, isReverse, (key, value) => {
            rest = isReverse ? { ...rest, to: key.slice() } : { ...rest, from: keyAfter(key) };
            if (visit(key, value)) return true;
            pending.length = 0;
            return false;
          });
        } catch (error) {
          if (!(error instanceof CorruptRangeError)) throw error;
          onCorruption(error);
          // The error can precede records of other runs that lie before the corrupt range.
          const parts = [
            intersection(rest, { from: ALL_KEYS.from, to: error.range.from }),
            intersection(rest, { from: error.range.to, to: ALL_KEYS.to }),
          ].filter((part) => !isEmptyRange(part));
          pending.push(...(isReverse ? parts : parts.reverse()));
        }
      }
    };
    const get: StateView['get'] = (key) => {
      try {
        return this.get(key)?.slice();
      } catch (error) {
        if (!(error instanceof CorruptRangeError)) throw error;
        onCorruption(error);
        return undefined;
      }
    };
    return { get, scan };
  }

  /** The first call reads all indexes. */
  salvage(timers: Timers): SalvagedState {
    this.#salvaged ??= new SalvagedTables(this.#files, this.#version, limits, timers);
    return this.#salvaged;
  }

  close(): void {
    this.#salvaged?.close();
    this.#readers.close();
  }
}
