import { compareBytes, must } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import type { KeyRange } from '../key-range.ts';
import type { MemoryDisk } from '../lsm/memory-disk.ts';
import { TableReaders } from '../lsm/table/table-reader.ts';
import type { Catalog } from '../lsm/tree/catalog.ts';
import { TreeReader } from '../lsm/tree/tree-reader.ts';
import { tablesOf } from '../lsm/tree/version.ts';

const CACHE_BYTES = 1024 * 1024;

/** A part of a table file. */
export interface FileSpan {
  readonly number: number;
  readonly offset: number;
  readonly bytes: number;
}

/**
 * An observer's view of the tables that a catalog names. It ignores injected corruption, and changes no cache of the
 * engine.
 */
export class MemoryTableView implements StateView {
  readonly #catalog: Pick<Catalog, 'version'>;
  readonly #readers: TableReaders;
  readonly #reader: TreeReader;

  constructor(disk: MemoryDisk, catalog: Pick<Catalog, 'version'> = disk.openCatalog()) {
    this.#catalog = catalog;
    const limits = { indexCacheBytes: CACHE_BYTES, blockCacheBytes: 0, openFilesMax: 256 };
    this.#readers = new TableReaders(disk.intact, limits);
    this.#reader = new TreeReader(this.#readers);
  }

  /** What the catalog records as corrupt. */
  get corruptRanges(): readonly KeyRange[] {
    return this.#catalog.version.flatMap(({ slices }) => slices.filter(({ table }) => table === undefined));
  }

  get tableNumbers(): readonly number[] {
    return [...tablesOf([this.#catalog.version]).keys()];
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#reader.get(this.#catalog.version, key);
  }

  scan(...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    this.#reader.scan(this.#catalog.version, from, to, options?.reverse === true, visit);
  }

  /** Finds the newest table that covers a stored key, its data block for the key, and the ranges that the table serves. */
  locate(key: Uint8Array): { table: FileSpan; block: FileSpan; ranges: readonly KeyRange[] } {
    const slices = this.#catalog.version.flatMap((run) => run.slices);
    const slice = slices.find(({ from, to }) => compareBytes(from, key) <= 0 && compareBytes(key, to) < 0);
    const table = must(slice?.table, 'a table with the key');
    const reader = this.#readers.of(table);
    const footer = reader.footer();
    const section = reader.section(footer, footer.find(key, false));
    const at = section.find(key, false);
    const { number, bytes } = table;
    return {
      table: { number, offset: 0, bytes },
      block: { number, offset: section.offsetOf(at), bytes: section.bytesOf(at) },
      ranges: slices.filter((each) => each.table?.number === number),
    };
  }
}
