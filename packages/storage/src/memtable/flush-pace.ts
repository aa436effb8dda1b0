import type { CommitUrgency, TimerId, Timers } from '@flotilla/ports';
import { flushLimits } from '../limits.ts';

/** Decides when the commits in a memtable that is not full are due for a flush. */
export class FlushPace {
  readonly #timers: Timers;
  readonly #paceMs: number;
  readonly #elapsed: () => void;
  #timer: TimerId | undefined;
  /** The size of the keys and values written since the last flush began, overwrites included. */
  #bytes = 0;
  #isAwaited = false;
  #isLastInterval = false;

  /** `elapsed` is called when the interval between two flushes ends. */
  constructor(timers: Timers, paceMs: number, elapsed: () => void) {
    this.#timers = timers;
    this.#paceMs = paceMs;
    this.#elapsed = elapsed;
  }

  /** The next flush should not wait. */
  get isDue(): boolean {
    return this.#isAwaited || this.#timer === undefined || this.#bytes >= flushLimits.writtenBytesMax;
  }

  committed(bytes: number, urgency: CommitUrgency): void {
    this.#bytes += bytes;
    if (urgency === 'soon') this.#isAwaited = true;
    if (urgency === 'timely') this.#isLastInterval = true;
  }

  /** Called when a flush takes all commits so far. */
  begun(): void {
    this.stop();
    this.#bytes = 0;
    this.#isAwaited = false;
    this.#isLastInterval = false;
    this.#wait();
  }

  /** Cancels the interval, so that a flush is due immediately. */
  stop(): void {
    if (this.#timer !== undefined) this.#timers.clear(this.#timer);
    this.#timer = undefined;
  }

  /** Repeats the interval while the store is busy, because a larger flush absorbs overwrites and saves merges. */
  #wait(): void {
    const formerBytes = this.#bytes;
    this.#timer = this.#timers.set(this.#paceMs, () => {
      this.#timer = undefined;
      if (this.#bytes - formerBytes >= flushLimits.busyBytesMin && !this.#isLastInterval) this.#wait();
      else this.#elapsed();
    });
  }
}
