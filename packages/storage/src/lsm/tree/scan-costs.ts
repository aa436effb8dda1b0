import type { KeyRange } from '../../key-range.ts';
import { runsWorthMerging, spanOf } from './merge-policy.ts';
import { dataBytesOf, type RunSpan, type Version } from './version.ts';

/** A seek and a skipped entry take about as long as merging this many bytes. */
export const SEEK_COST_BYTES = 2_048;
export const SKIP_COST_BYTES = 64;
/** The fixed cost of a merge, which syncs a table and the catalog. */
const MERGE_COST_BYTES = 1024 * 1024;
/** Fewer skipped entries cost no more than a few seeks. */
const SKIPPED_MIN = 128;
/** For the sake of scans, a run is rewritten only if it is at most this many times as large as the others in the merge. */
const SCAN_SIZE_RATIO_MAX = 8;

export interface ScanWork {
  readonly openedRuns: number;
  /** Tombstones and replaced entries, and the position in the version of the oldest run that had one. */
  readonly skippedEntries: number;
  readonly oldestSkippedRun: number;
}

/** Receives requests for merges. A request may have no effect, and is then repeated later. */
interface Merges {
  mergeRuns(runs: RunSpan): void;
  mergeRange(runs: RunSpan, range: KeyRange): void;
}

/** Adds up the work that merges would have saved scans. It asks for a merge once that work exceeds all that the merge rewrites. */
export class ScanCosts {
  readonly #merges: Merges;
  #skipCost = 0;
  #seekCost = 0;
  #checkedSeekCost = 0;

  constructor(merges: Merges) {
    this.#merges = merges;
  }

  /** Records the cost of a scan over `range`, in which it found `liveBytes` of records. */
  add(version: Version, work: ScanWork, range: KeyRange, liveBytes: number): void {
    this.#addSeeks(version, Math.max(0, work.openedRuns - 1));
    const cost = work.skippedEntries * SKIP_COST_BYTES;
    if (work.skippedEntries < SKIPPED_MIN || cost < liveBytes) return;
    this.#skipCost += cost;
    if (this.#skipCost < MERGE_COST_BYTES + liveBytes) return;
    this.#skipCost = 0;
    // The caller may reuse the arrays of its bounds.
    const copy = { from: Uint8Array.from(range.from), to: Uint8Array.from(range.to) };
    this.#merges.mergeRange(spanOf(version.slice(0, work.oldestSkippedRun + 1)), copy);
  }

  #addSeeks(version: Version, seeks: number): void {
    this.#seekCost += seeks * SEEK_COST_BYTES;
    if (this.#seekCost - this.#checkedSeekCost < 2 * MERGE_COST_BYTES) return;
    let price = MERGE_COST_BYTES;
    const affordable = version.filter(({ slices }) => {
      price += dataBytesOf(slices);
      return price <= this.#seekCost;
    });
    const runs = runsWorthMerging(affordable, SCAN_SIZE_RATIO_MAX);
    if (runs !== undefined || affordable.length === version.length) this.#seekCost = 0;
    this.#checkedSeekCost = this.#seekCost;
    if (runs !== undefined) this.#merges.mergeRuns(runs);
  }
}
