import type { CommitUrgency, TimerId, Timers } from '@flotilla/ports';
import { checkpointLimits } from './limits.ts';

/** When the commits that have gathered in the memory table are worth a checkpoint. */
export class CheckpointPace {
  readonly #timers: Timers;
  readonly #paceMs: number;
  readonly #heldBytes: () => number;
  readonly #elapsed: () => void;
  #timer: TimerId | undefined;
  #bytes = 0;
  #isAwaited = false;
  #isLastPace = false;

  /** `heldBytes`: what the table takes. `elapsed`: the time between two checkpoints is over. */
  constructor(timers: Timers, paceMs: number, heldBytes: () => number, elapsed: () => void) {
    this.#timers = timers;
    this.#paceMs = paceMs;
    this.#heldBytes = heldBytes;
    this.#elapsed = elapsed;
  }

  /** Somebody waits for one of the commits. */
  get isAwaited(): boolean {
    return this.#isAwaited;
  }

  /** The next checkpoint should not wait. */
  get isDue(): boolean {
    return this.#isAwaited || this.#timer === undefined || this.#bytes >= checkpointLimits.writtenBytesMax;
  }

  /** Of all keys and values since the last checkpoint began. */
  get writtenBytes(): number {
    return this.#bytes;
  }

  committed(bytes: number, urgency: CommitUrgency): void {
    this.#bytes += bytes;
    if (urgency === 'soon') this.#isAwaited = true;
    if (urgency === 'timely') this.#isLastPace = true;
  }

  /** A checkpoint takes all commits so far. */
  begun(): void {
    this.stop();
    this.#bytes = 0;
    this.#isAwaited = false;
    this.#isLastPace = false;
    this.#wait();
  }

  /** Nothing waits for the pace until the next checkpoint has begun. */
  stop(): void {
    if (this.#timer !== undefined) this.#timers.clear(this.#timer);
    this.#timer = undefined;
  }

  /** Pace after pace while the table is busy and spares the disk: `writtenBytesMax` ends that. */
  #wait(): void {
    const formerBytes = this.#bytes;
    this.#timer = this.#timers.set(this.#paceMs, () => {
      this.#timer = undefined;
      const isBusy = this.#bytes - formerBytes >= checkpointLimits.busyBytesMin;
      const isSaving = this.#bytes - this.#heldBytes() >= checkpointLimits.savedBytesMin;
      if (isBusy && isSaving && !this.#isLastPace) this.#wait();
      else this.#elapsed();
    });
  }
}
