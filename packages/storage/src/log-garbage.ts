import { storageTuning } from './limits.ts';
import type { AbandonedRun } from './log-recovery.ts';

/** A little more goes than comes, so that what waits gets less under any load. */
const REMOVED_PER_WRITTEN = 1.125;
/** Removal changes pages at the other end of a log, for one run as many as for a dozen: most small commits do without. */
const DUE_BYTES_MIN = 8_192;

/**
 * Runs that nothing refers to any more, in the order in which they were left. While the log is written they go at the rate
 * at which new ones come, which then take their pages. At every commit LMDB works through its list of free pages: with a
 * whole compaction in that list, that took a twentieth of all processor time.
 */
export class LogGarbage {
  readonly #runs: AbandonedRun[];
  /** What may go; negative after a run that was larger. */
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

  /** What goes with a transaction that writes so much, in so many puts. */
  takeFor(writtenBytes: number, puts: number): readonly AbandonedRun[] {
    this.#dueBytes += REMOVED_PER_WRITTEN * writtenBytes;
    if (this.#runs[0]?.bytes !== undefined && this.#dueBytes < DUE_BYTES_MIN) return [];
    const taken = this.#take(this.#dueBytes, storageTuning.garbageDeletesMax + puts);
    for (const { bytes = 0 } of taken) this.#dueBytes -= bytes;
    this.#dueBytes = Math.min(this.#dueBytes, 0);
    return taken;
  }

  /** What goes with a transaction of its own. */
  takeMany(): readonly AbandonedRun[] {
    return this.#take(storageTuning.garbageBytesMax, storageTuning.garbageDeletesMax);
  }

  /** The oldest, until they come to so many bytes or runs. */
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
