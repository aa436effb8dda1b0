import type { Stored } from '../../memtable/table-stack.ts';
import type { TableReaders } from '../table/table-reader.ts';
import type { ScanCosts } from './scan-costs.ts';
import { TreeReader } from './tree-reader.ts';
import type { Version } from './version.ts';

/** Reads the current version of a tree for the memtables above it. */
export class StoredTree implements Stored {
  /** Lookups that read no value block, as `StateView.getHead` describes. */
  readonly heads: Pick<Stored, 'get'>;
  readonly #tree: { readonly version: Version };
  readonly #reader: TreeReader;
  readonly #bulkReader: TreeReader;

  constructor(tree: { readonly version: Version }, readers: TableReaders, costs?: ScanCosts) {
    this.#tree = tree;
    this.#reader = new TreeReader(readers, costs);
    this.#bulkReader = new TreeReader(readers);
    this.heads = { get: (key) => this.#reader.get(tree.version, key, true) };
  }

  get returnedBytes(): number {
    return this.#reader.returnedBytes + this.#bulkReader.returnedBytes;
  }

  get skippedEntries(): number {
    return this.#reader.skippedEntries;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#reader.get(this.#tree.version, key);
  }

  walk(...[from, to, isReverse, visit, isBulk]: Parameters<Stored['walk']>): void {
    (isBulk === true ? this.#bulkReader : this.#reader).walk(this.#tree.version, from, to, isReverse, visit);
  }
}
