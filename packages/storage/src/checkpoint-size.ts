import type { TimerId, Timers } from '@flotilla/ports';
import { checkpointLimits } from './limits.ts';

/**
 * How many keys make a table full. In a large state each of them costs a page, and a volume with 3,000 operations a second
 * needs 38 s for the largest table. Writers that are faster than the disk would fill each table further than the last, and
 * then stand still for that long. So a table holds what the disk was seen to write in two steps of time (decision 51).
 */
export class CheckpointSize {
  readonly #timers: Timers;
  #keysMax = checkpointLimits.putsFirst;
  /** Of tables after a full one that was quick. A disk that was never seen to be slow gets the largest at once. */
  #growth = Number.POSITIVE_INFINITY;
  /** Of the checkpoints that are not durable, the one that is being written first. */
  readonly #keyCounts: number[] = [];
  #steps = 0;
  /** One transaction may take several checkpoints, and the later ones then seem to take no time. */
  #isBehindSlow = false;
  #timer: TimerId = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get keysMax(): number {
    return this.#keysMax;
  }

  /** A checkpoint goes to the disk, behind the others. */
  begun(keyCount: number): void {
    if (this.#keyCounts.push(keyCount) === 1) this.#watch(keyCount);
  }

  /** The oldest one is answered. */
  ended(): void {
    this.#timers.clear(this.#timer);
    const wasFull = (this.#keyCounts.shift() ?? 0) >= this.#keysMax;
    const wasQuick = this.#steps === 0 && !this.#isBehindSlow;
    if (wasFull && wasQuick) this.#keysMax = Math.min(this.#growth * this.#keysMax, checkpointLimits.putsMax);
    this.#steps = 0;
    const [next] = this.#keyCounts;
    this.#isBehindSlow = next !== undefined && !wasQuick;
    if (next !== undefined) this.#watch(next);
  }

  /** Learns while the checkpoint lasts: the next table fills meanwhile. */
  #watch(keyCount: number): void {
    // So few keys are not why a checkpoint takes long.
    if (keyCount < this.#keysMax / 16) return;
    this.#timer = this.#timers.set(checkpointLimits.stepMs, () => {
      this.#steps++;
      const fitting = Math.max(checkpointLimits.putsMin, Math.floor((2 * keyCount) / (this.#steps + 1)));
      if (this.#steps >= 2) {
        this.#keysMax = Math.min(this.#keysMax, fitting);
        this.#growth = 2;
      }
      this.#watch(keyCount);
    });
  }
}
