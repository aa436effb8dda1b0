import { keyAfter, must } from '@flotilla/base';
import type { SalvagedState, StateStore, Timers, UnreadableRange } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import { readOnlyStore } from '../../memtable/read-only-store.ts';
import type { Stored } from '../../memtable/table-stack.ts';
import { ALL_KEYS, intersection } from '../keys.ts';
import type { TableFiles } from '../ports.ts';
import { filterHash, mayContain } from '../table/bloom-filter.ts';
import type { TableInfo } from '../table/format.ts';
import { type ReaderLimits, TableReaders } from '../table/table-reader.ts';
import { CorruptRangeError } from '../tree/run-cursor.ts';
import { TreeReader } from '../tree/tree-reader.ts';
import { edited, firstEndingAbove, overlapping, type Slice, type Version } from '../tree/version.ts';
import { unlessCorrupt, withRebuiltIndexes } from './rebuilt-indexes.ts';

/** The unreadable part of a slice. */
interface Gap extends Slice, UnreadableRange {
  /** The Bloom filter of its section, if that is intact. */
  readonly filter: Uint8Array | undefined;
}

/** Reads the intact blocks of a version. A read that fails removes the bad block from its run, in memory, and continues. */
export class SalvagedTables implements SalvagedState, Stored {
  readonly stateStore: StateStore;
  readonly #readers: TableReaders;
  readonly #reader: TreeReader;
  /** By run ID, in key order. */
  readonly #gaps = new Map<number, Gap[]>();
  #version: Version;
  #uncertainReads = 0;

  constructor(files: Pick<TableFiles, 'open'>, version: Version, limits: ReaderLimits, timers: Timers) {
    const rebuilt = withRebuiltIndexes(files, version);
    this.#version = rebuilt.version;
    this.#readers = new TableReaders(rebuilt.files, limits);
    this.#reader = new TreeReader(this.#readers);
    this.stateStore = readOnlyStore(this, timers);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const value = this.#lookUp(key, 0);
    if (this.mayBeStale(key)) this.#uncertainReads++;
    return value;
  }

  walk(...[from, to, isReverse, visit]: Parameters<Stored['walk']>): void {
    let read: KeyRange = { from, to: to ?? ALL_KEYS.to };
    this.#scan(read, isReverse, (key, value) => {
      if (visit(key, () => value)) return true;
      read = isReverse ? { ...read, from: key.slice() } : { ...read, to: keyAfter(key) };
      return false;
    });
    if (this.unreadableIn(read.from, read.to).length > 0) this.#uncertainReads++;
  }

  uncertainReads(): number {
    return this.#uncertainReads;
  }

  mayBeStale(key: Uint8Array): boolean {
    for (const [runId, gaps] of this.#gaps) {
      const [gap] = overlapping(gaps, { from: key, to: keyAfter(key) }) as Gap[];
      if (gap === undefined) continue;
      const mayHaveKey = gap.filter === undefined || mayContain(gap.filter, filterHash(key, key.length));
      if (mayHaveKey && this.#lookUp(key, runId + 1) === undefined) return true;
    }
    return false;
  }

  unreadableIn(from: Uint8Array, to: Uint8Array | undefined): UnreadableRange[] {
    const range = { from, to: to ?? ALL_KEYS.to };
    return [...this.#gaps.values()]
      .flatMap((gaps) => overlapping(gaps, range) as Gap[])
      .map((gap) => ({ ...intersection(gap, range), reason: gap.reason }));
  }

  close(): void {
    this.#readers.close();
  }

  #lookUp(key: Uint8Array, oldestRunId: number): Uint8Array | undefined {
    const get = () =>
      this.#reader
        .get(
          this.#version.filter(({ id }) => id >= oldestRunId),
          key,
        )
        ?.slice();
    try {
      return get();
    } catch (error) {
      if (!(error instanceof CorruptRangeError)) throw error;
      // The error of a lookup names the whole slice. That of a scan names the block.
      this.#scan({ from: key, to: keyAfter(key) }, false, () => true);
      return get();
    }
  }

  #scan(
    { from, to }: KeyRange,
    isReverse: boolean,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    const rest = { from, to };
    for (;;) {
      try {
        this.#reader.scan(this.#version, rest.from, rest.to, isReverse, (key, value) => {
          if (isReverse) rest.to = key.slice();
          else rest.from = keyAfter(key);
          return visit(key, value);
        });
        return;
      } catch (error) {
        if (!(error instanceof CorruptRangeError)) throw error;
        this.#exclude(error);
      }
    }
  }

  #exclude(error: CorruptRangeError): void {
    const [found] = this.#version.flatMap(({ id, slices }) =>
      overlapping(slices, error.range)
        .filter(({ table }) => table?.number === error.table)
        .map((slice) => ({ id, slice })),
    );
    const { id, slice } = must(found, 'the slice of a corrupt range');
    const range = intersection(slice, error.range);
    const filter = slice.table && this.#filterOf(slice.table, range);
    const gaps = this.#gaps.get(id) ?? [];
    gaps.splice(firstEndingAbove(gaps, range.from), 0, { ...slice, ...range, reason: error.message, filter });
    this.#gaps.set(id, gaps);
    this.#version = edited(
      this.#version,
      { runs: { newest: id, oldest: id }, range, slices: [] },
      () => undefined,
    );
  }

  #filterOf(table: TableInfo, { from, to }: KeyRange): Uint8Array | undefined {
    const reader = this.#readers.of(table);
    return unlessCorrupt(() => {
      const footer = reader.footer();
      const at = footer.find(from, false);
      return at === footer.find(to, true) ? reader.section(footer, at).filter : undefined;
    });
  }
}
