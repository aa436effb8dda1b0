import type { KeyRange } from '../../key-range.ts';
import { compareKeys } from '../keys.ts';
import { type TableEntry, TOMBSTONE } from '../table/entries.ts';
import { NOT_CACHED, type TableReaders } from '../table/table-reader.ts';
import { RunCursor } from './run-cursor.ts';
import type { ScanWork } from './scan-costs.ts';
import type { SortedRun } from './version.ts';

interface Source {
  readonly cursor: RunCursor;
  /** Lower in a newer run. */
  readonly age: number;
  /** The age of the oldest entry found for the current key. */
  oldestAge: number;
}

/**
 * Iterates over the newest entry of each key in several runs, tombstones included. Its `formerLength` refers to the runs below
 * all of these. Throws `CorruptRangeError`.
 */
export class MergeCursor implements ScanWork {
  /** The runs that had an entry when the cursor was opened. */
  openedRuns = 0;
  skippedEntries = 0;
  oldestSkippedRun = 0;
  /** The entries that all scans have skipped. `open` does not reset it. */
  skippedInAll = 0;
  /** The size of the older entries that were passed over. */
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

  /** The cursor of the current entry. */
  get current(): RunCursor {
    return (this.#queue[this.#queue.length - 1] as Source).cursor;
  }

  /** Returns the first entry of a range that is not empty. An entry is valid until the next call. */
  open(
    runs: readonly Pick<SortedRun, 'slices'>[],
    range: KeyRange,
    isReverse: boolean,
  ): TableEntry | undefined {
    this.#queue.length = 0;
    this.#direction = isReverse ? -1 : 1;
    this.openedRuns = 0;
    this.skippedEntries = 0;
    this.oldestSkippedRun = 0;
    this.hiddenBytes = 0;
    let hasMissed = false;
    for (let age = 0; age < runs.length; age++) {
      this.#sources[age] ??= { cursor: new RunCursor(this.#readers, this.#fillsCache), age, oldestAge: age };
      const source = this.#sources[age] as Source;
      try {
        if (!source.cursor.open((runs[age] as SortedRun).slices, range, isReverse)) continue;
        this.openedRuns++;
        this.#enqueue(source);
      } catch (error) {
        // A dry run goes on, so that the blocks of all runs are loaded together.
        if (error !== NOT_CACHED) throw error;
        hasMissed = true;
      }
    }
    if (hasMissed) throw NOT_CACHED;
    return this.#queue.at(-1)?.cursor.entry;
  }

  /** Moves to the next entry. There must be a current entry. */
  next(): TableEntry | undefined {
    const queue = this.#queue;
    const source = queue.pop() as Source;
    // A tombstone that hides nothing in these runs is dropped only by a merge of them all.
    if (source.cursor.entry.valueLength === TOMBSTONE)
      this.#skip(source.oldestAge > source.age ? source.age : this.#sources.length);
    if (source.cursor.next()) this.#enqueue(source);
    return queue.length === 0 ? undefined : (queue[queue.length - 1] as Source).cursor.entry;
  }

  /** Searches from the current end, because the largest run often supplies several entries in a row. */
  #enqueue(added: Source): void {
    const queue = this.#queue;
    let source = added;
    source.oldestAge = source.age;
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
      this.#hide(source, queue[at] as Source);
      if (!source.cursor.next()) return;
    }
    for (let to = queue.length; to > at; to--) queue[to] = queue[to - 1] as Source;
    queue[at] = source;
  }

  #hide(older: Source, newer: Source): void {
    const hidden = older.cursor.entry;
    if (older.oldestAge > newer.oldestAge) {
      newer.oldestAge = older.oldestAge;
      newer.cursor.entry.formerLength = hidden.formerLength;
    }
    older.oldestAge = older.age;
    this.hiddenBytes += hidden.keyLength + hidden.valueLength;
    this.#skip(older.age);
  }

  #skip(age: number): void {
    this.skippedInAll++;
    this.skippedEntries++;
    if (age > this.oldestSkippedRun) this.oldestSkippedRun = age;
  }
}
