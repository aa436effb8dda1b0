import { storageTuning } from './limits.ts';
import type { AbandonedRun } from './log-recovery.ts';

/** Above 1, so that the backlog shrinks under any load. */
const REMOVED_PER_WRITTEN = 1.125;
/** Removal dirties about as many pages for one run as for a dozen, so most small commits skip it. */
const DUE_BYTES_MIN = 8_192;

/**
 * A queue of unreferenced runs. Under load they are removed at the rate of new writes, which reuse their
 * pages. LMDB processes its free list at every commit, so freeing a whole compaction at once costs about 5%
 * of CPU time.
 */
export class LogGarbage {
  readonly #runs: AbandonedRun[];
  /** The removal budget; negative after an oversized run. */
  #dueBytes = 0;

  constructor(runs: AbandonedRun[]) {
    this.#runs = runs;
  }

  get count(): number {
    return this.#runs.length;
  }

  add(runs: readonly AbandonedRun[]): void {
    for (const run of runs) this.#runs.push(run);
  }

  /** Takes the runs to remove in a transaction of this size. */
  takeFor(writtenBytes: number, puts: number): readonly AbandonedRun[] {
    this.#dueBytes += REMOVED_PER_WRITTEN * writtenBytes;
    if (this.#runs[0]?.bytes !== undefined && this.#dueBytes < DUE_BYTES_MIN) return [];
    const taken = this.#take(this.#dueBytes, storageTuning.garbageDeletesMax + puts);
    for (const { bytes = 0 } of taken) this.#dueBytes -= bytes;
    this.#dueBytes = Math.min(this.#dueBytes, 0);
    return taken;
  }

  /** Takes the runs to remove in a background transaction. */
  takeMany(): readonly AbandonedRun[] {
    return this.#take(storageTuning.garbageBytesMax, storageTuning.garbageDeletesMax);
  }

  /** Takes the oldest runs until either limit is reached. */
  #take(bytesMax: number, countMax: number): readonly AbandonedRun[] {
    let count = 0;
    let left = bytesMax;
    for (const { bytes = 0 } of this.#runs) {
      if (left <= 0 || count === countMax) break;
      left -= bytes;
      count++;
    }
    return this.#runs.splice(0, count);
  }
}
