import type { KeyRange } from '../../key-range.ts';
import { compareKeys } from '../keys.ts';
import type { TableEntry } from '../table/entries.ts';
import type { TableReaders } from '../table/table-reader.ts';
import { RunCursor } from './run-cursor.ts';
import type { Run, Slice } from './version.ts';

interface Source {
  readonly cursor: RunCursor;
  /** Lower in a newer run. */
  readonly age: number;
}

/** Iterates over the newest entry of each key in several runs, tombstones included. Throws `CorruptRangeError`. */
export class MergeCursor {
  /** The runs that had an entry when the cursor was opened, and the slice of the oldest one. */
  openedRuns = 0;
  oldestSlice: Slice | undefined;
  /** The older entries that were passed over, and the size of their keys and values. */
  hiddenEntries = 0;
  hiddenBytes = 0;
  readonly #readers: TableReaders;
  readonly #fillsCache: boolean;
  /** One for each run, kept for the next use. */
  readonly #sources: Source[] = [];
  /** In the reverse order of their entries, and with distinct keys. The last is the current one. */
  readonly #queue: Source[] = [];
  #direction = 1;

  constructor(readers: TableReaders, fillsCache: boolean) {
    this.#readers = readers;
    this.#fillsCache = fillsCache;
  }

  /** Returns the first entry of a range that is not empty. An entry is valid until the next call. */
  open(runs: readonly Pick<Run, 'slices'>[], range: KeyRange, isReverse: boolean): TableEntry | undefined {
    this.#queue.length = 0;
    this.#direction = isReverse ? -1 : 1;
    this.openedRuns = 0;
    this.oldestSlice = undefined;
    this.hiddenEntries = 0;
    this.hiddenBytes = 0;
    for (const [age, { slices }] of runs.entries()) {
      this.#sources[age] ??= { cursor: new RunCursor(this.#readers, this.#fillsCache), age };
      const source = this.#sources[age];
      if (!source.cursor.open(slices, range, isReverse)) continue;
      this.openedRuns++;
      this.oldestSlice = source.cursor.slice;
      this.#enqueue(source);
    }
    return this.#queue.at(-1)?.cursor.entry;
  }

  /** There must be a current entry. */
  next(): TableEntry | undefined {
    const queue = this.#queue;
    const source = queue.pop() as Source;
    if (source.cursor.next()) this.#enqueue(source);
    return queue.length === 0 ? undefined : (queue[queue.length - 1] as Source).cursor.entry;
  }

  /** Searches from the current end, because the largest run often supplies several entries in a row. */
  #enqueue(added: Source): void {
    const queue = this.#queue;
    let source = added;
    let at = queue.length;
    while (at > 0) {
      const other = queue[at - 1] as Source;
      const mine = source.cursor.entry;
      const theirs = other.cursor.entry;
      const order = this.#direction * compareKeys(mine.key, mine.keyLength, theirs.key, theirs.keyLength);
      if (order < 0) break;
      at--;
      if (order > 0) continue;
      if (source.age < other.age) {
        queue[at] = source;
        source = other;
      }
      const hidden = source.cursor.entry;
      this.hiddenEntries++;
      this.hiddenBytes += hidden.keyLength + hidden.valueLength;
      if (!source.cursor.next()) return;
    }
    for (let to = queue.length; to > at; to--) queue[to] = queue[to - 1] as Source;
    queue[at] = source;
  }
}
