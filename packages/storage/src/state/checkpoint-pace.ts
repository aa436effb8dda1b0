import type { CommitUrgency, TimerId, Timers } from '@flotilla/ports';
import { checkpointLimits } from '../limits.ts';

/** What the pace needs to know about the active memtable. */
export interface PacedTable {
  readonly bytes: () => number;
  /** While this is true, the memtable is deferred without overwrites. */
  readonly isSharingPages: () => boolean;
  readonly writtenBytesMax: () => number;
}

/** Decides when the commits in the memtable are due for a checkpoint. */
export class CheckpointPace {
  readonly #timers: Timers;
  readonly #paceMs: number;
  readonly #table: PacedTable;
  readonly #elapsed: () => void;
  #timer: TimerId | undefined;
  #bytes = 0;
  #isAwaited = false;
  #isLastInterval = false;

  /** `elapsed` is called when the checkpoint interval ends. */
  constructor(timers: Timers, paceMs: number, table: PacedTable, elapsed: () => void) {
    this.#timers = timers;
    this.#paceMs = paceMs;
    this.#table = table;
    this.#elapsed = elapsed;
  }

  /** True if a caller is waiting for one of the commits. */
  get isAwaited(): boolean {
    return this.#isAwaited;
  }

  /** The next checkpoint should not wait. */
  get isDue(): boolean {
    return this.#isAwaited || this.#timer === undefined || this.#bytes >= this.#table.writtenBytesMax();
  }

  /** Bytes of keys and values written since the last checkpoint began. */
  get writtenBytes(): number {
    return this.#bytes;
  }

  committed(bytes: number, urgency: CommitUrgency): void {
    this.#bytes += bytes;
    if (urgency === 'soon') this.#isAwaited = true;
    if (urgency === 'timely') this.#isLastInterval = true;
  }

  /** Called when a checkpoint takes all commits so far. */
  begun(): void {
    this.stop();
    this.#bytes = 0;
    this.#isAwaited = false;
    this.#isLastInterval = false;
    this.#wait();
  }

  /** Cancels the interval, so that a checkpoint is due immediately. */
  stop(): void {
    if (this.#timer !== undefined) this.#timers.clear(this.#timer);
    this.#timer = undefined;
  }

  /**
   * Repeats the interval while the memtable is busy and absorbs overwrites or shares pages, until the limit of
   * written bytes is reached.
   */
  #wait(): void {
    const formerBytes = this.#bytes;
    this.#timer = this.#timers.set(this.#paceMs, () => {
      this.#timer = undefined;
      const isBusy = this.#bytes - formerBytes >= checkpointLimits.busyBytesMin;
      const isSaving =
        this.#bytes - this.#table.bytes() >= checkpointLimits.savedBytesMin || this.#table.isSharingPages();
      if (isBusy && isSaving && !this.#isLastInterval) this.#wait();
      else this.#elapsed();
    });
  }
}
