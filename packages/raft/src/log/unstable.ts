import { assert, type Entry, type SnapshotMeta } from '@flotilla/base';
import type { RaftLogger } from '../logger.ts';
import { countWithin } from './storage.ts';

/** The minimum number of stable entries to remove from the array at once. */
const HEAD_MIN = 64;

/**
 * The suffix of the log that is not known to be durable: an optional snapshot and the entries from `offset`
 * on. `offsetInProgress` is the first index not yet submitted to storage.
 *
 *     stable storage        in progress            new
 *   … 7 8 9             10 11 12               13 14
 *                       ^ offset               ^ offsetInProgress
 */
export class UnstableLog {
  readonly #logger: RaftLogger | undefined;
  #snapshot: SnapshotMeta | undefined = undefined;
  #snapshotInProgress = false;
  #offset: number;
  #offsetInProgress: number;
  // A queue. Entries before #head are stable and are removed in batches.
  #entries: Entry[] = [];
  #head = 0;

  constructor(offset: number, logger: RaftLogger | undefined) {
    this.#offset = offset;
    this.#offsetInProgress = offset;
    this.#logger = logger;
  }

  get offset(): number {
    return this.#offset;
  }

  get offsetInProgress(): number {
    return this.#offsetInProgress;
  }

  get count(): number {
    return this.#entries.length - this.#head;
  }

  /** One past the last entry. */
  get end(): number {
    return this.#offset + this.#entries.length - this.#head;
  }

  get snapshot(): SnapshotMeta | undefined {
    return this.#snapshot;
  }

  /** Returns undefined if the index is outside the unstable log. */
  term(index: number): number | undefined {
    if (index >= this.#offset) {
      const at = this.#head + index - this.#offset;
      return at < this.#entries.length ? (this.#entries[at] as Entry).term : undefined;
    }
    return this.#snapshot !== undefined && this.#snapshot.index === index ? this.#snapshot.term : undefined;
  }

  /** Returns a copy of [lo, hi), limited to `bytesMax` but with at least one entry. */
  slice(lo: number, hi: number, bytesMax: number): Entry[] {
    assert(lo >= this.#offset && lo <= hi && hi <= this.end, () => `slice ${lo}-${hi} of an unstable log`);
    const begin = this.#head + lo - this.#offset;
    const count = countWithin(this.#entries, begin, begin + hi - lo, bytesMax);
    return this.#entries.slice(begin, begin + count);
  }

  hasNextEntries(): boolean {
    return this.end > this.#offsetInProgress;
  }

  /** Returns the entries not yet submitted to storage. */
  nextEntries(): Entry[] {
    return this.#entries.slice(this.#head + this.#offsetInProgress - this.#offset);
  }

  nextSnapshot(): SnapshotMeta | undefined {
    return this.#snapshotInProgress ? undefined : this.#snapshot;
  }

  /** Marks all entries and the snapshot as submitted to storage. */
  acceptInProgress(): void {
    this.#offsetInProgress = Math.max(this.#offsetInProgress, this.end);
    if (this.#snapshot !== undefined) this.#snapshotInProgress = true;
  }

  /**
   * Marks the log durable up to (index, term). Ignored if that entry was removed or replaced during an
   * asynchronous write:
   *
   * 1. A write of entry (5, term 1) starts.
   * 2. A leader of term 2 replaces it with (5, term 2), which waits to be written.
   * 3. The first write completes. If it counted for index 5, the new entry would be dropped as durable and
   *    the log would read the old one from storage.
   *
   * Comparing entry terms is not enough, since two overwrites can restore the old entry. The core therefore
   * also ignores storage responses from an earlier node term.
   */
  stableTo(index: number, term: number): void {
    const own = this.term(index);
    if (own === undefined) {
      this.#logger?.log('info', () => `entry at index ${index} missing from unstable log; ignoring`);
      return;
    }
    if (index < this.#offset) {
      this.#logger?.log('info', () => `entry at index ${index} matched unstable snapshot; ignoring`);
      return;
    }
    if (own !== term) {
      this.#logger?.log(
        'info',
        () =>
          `entry at (index,term)=(${index},${term}) mismatched with entry at (${index},${own}) in unstable log; ignoring`,
      );
      return;
    }
    this.#head += index + 1 - this.#offset;
    this.#offset = index + 1;
    this.#offsetInProgress = Math.max(this.#offsetInProgress, this.#offset);
    this.#shrink();
  }

  stableSnapshotTo(index: number): void {
    if (this.#snapshot?.index !== index) return;
    this.#snapshot = undefined;
    this.#snapshotInProgress = false;
  }

  /** Replaces all entries by the snapshot. */
  restore(snapshot: SnapshotMeta): void {
    this.#offset = snapshot.index + 1;
    this.#offsetInProgress = this.#offset;
    this.#entries = [];
    this.#head = 0;
    this.#snapshot = snapshot;
    this.#snapshotInProgress = false;
  }

  /** Appends entries, replacing the log from their first index on, durable or not. */
  append(entries: readonly Entry[]): void {
    const from = (entries[0] as Entry).index;
    assert(from <= this.end, () => `appending at ${from} leaves a gap after ${this.end - 1}`);
    if (from < this.end || from < this.#offset) this.#cut(from);
    for (const entry of entries) this.#entries.push(entry);
  }

  #cut(from: number): void {
    if (from <= this.#offset) {
      this.#logger?.log('info', () => `replace the unstable entries from index ${from}`);
      this.#entries = [];
      this.#head = 0;
      this.#offset = from;
      this.#offsetInProgress = from;
      return;
    }
    this.#logger?.log('info', () => `truncate the unstable entries before index ${from}`);
    this.#entries.length = this.#head + from - this.#offset;
    // The replacement entries must be submitted to storage too.
    this.#offsetInProgress = Math.min(this.#offsetInProgress, from);
  }

  #shrink(): void {
    if (this.#head === this.#entries.length) {
      this.#entries = [];
      this.#head = 0;
    } else if (this.#head >= HEAD_MIN && this.#head * 2 >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }
}
