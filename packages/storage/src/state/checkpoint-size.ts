import type { TimerId, Timers } from '@flotilla/ports';
import { checkpointLimits } from '../limits.ts';

/**
 * Adapts the memtable's key limit to the disk. In a large state each key costs a page write, so a 3,000 IOPS
 * volume needs 38 s for the largest memtable. Writers that outpace the disk would fill ever larger memtables
 * and then stall for that long. The limit is therefore what the disk synced in twice `stepMs` (decision 51).
 */
export class CheckpointSize {
  readonly #timers: Timers;
  readonly #ceiling: number;
  #keysMax: number;
  /** Growth factor after a fast checkpoint of a full memtable. Unbounded until a checkpoint has been slow. */
  #growth = Number.POSITIVE_INFINITY;
  /** The checkpoints that are being synced, oldest first. */
  readonly #syncing: { readonly keyCount: number; readonly pages: number }[] = [];
  #steps = 0;
  /** One transaction can contain several checkpoints, and the later ones then appear to take no time. */
  #isBehindSlow = false;
  #timer: TimerId = 0;

  constructor(timers: Timers, ceiling: number = checkpointLimits.putsMax) {
    this.#timers = timers;
    this.#ceiling = ceiling;
    this.#keysMax = Math.min(checkpointLimits.putsFirst, ceiling);
  }

  get keysMax(): number {
    return this.#keysMax;
  }

  /** Called when the sync of a checkpoint begins. It writes fewer `pages` if its keys share them. */
  begun(keyCount: number, pages: number = keyCount): void {
    if (this.#syncing.push({ keyCount, pages }) === 1) this.#watch(pages);
  }

  /** Called when the oldest checkpoint completes. */
  ended(): void {
    this.#timers.clear(this.#timer);
    const wasFull = (this.#syncing.shift()?.keyCount ?? 0) >= this.#keysMax;
    const wasQuick = this.#steps === 0 && !this.#isBehindSlow;
    if (wasFull && wasQuick) this.#keysMax = Math.min(this.#growth * this.#keysMax, this.#ceiling);
    this.#steps = 0;
    const [next] = this.#syncing;
    this.#isBehindSlow = next !== undefined && !wasQuick;
    if (next !== undefined) this.#watch(next.pages);
  }

  /** Lowers the limit during a slow checkpoint, because the next memtable is already filling. */
  #watch(pages: number): void {
    // The duration of such a small checkpoint does not depend on its key count.
    if (pages < this.#keysMax / 16) return;
    this.#timer = this.#timers.set(checkpointLimits.stepMs, () => {
      this.#steps++;
      const fitting = Math.max(checkpointLimits.putsMin, Math.floor((2 * pages) / (this.#steps + 1)));
      if (this.#steps >= 2) {
        this.#keysMax = Math.min(this.#keysMax, fitting);
        this.#growth = 2;
      }
      this.#watch(pages);
    });
  }
}
