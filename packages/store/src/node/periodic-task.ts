/**
 * The schedule of work that a component does on some of its ticks. The period is counted from the start of the last run,
 * and missed runs are not made up.
 */
export class PeriodicTask {
  readonly #now: () => number;
  readonly #periodMs: number;
  #startedAtMs: number;
  #dueAtMs: number;
  #isRunning = false;

  constructor(now: () => number, periodMs: number, firstDelayMs = 0) {
    this.#now = now;
    this.#periodMs = periodMs;
    this.#startedAtMs = now();
    this.#dueAtMs = this.#startedAtMs + firstDelayMs;
  }

  /** The time since the current period began. */
  get elapsedMs(): number {
    return this.#now() - this.#startedAtMs;
  }

  /** Returns true, and begins a new period, if the caller must do the work now. */
  takeIfDue(): boolean {
    if (this.#isRunning || this.#now() < this.#dueAtMs) return false;
    this.postpone();
    return true;
  }

  /** Starts asynchronous work if it is due. It is not due again before it has called `done`. */
  runIfDue(work: (done: () => void) => void): void {
    if (!this.takeIfDue()) return;
    this.#isRunning = true;
    work(() => {
      this.#isRunning = false;
    });
  }

  /** Begins a new period without a run. */
  postpone(): void {
    this.#startedAtMs = this.#now();
    this.#dueAtMs = this.#startedAtMs + this.#periodMs;
  }

  /** Ends the current period. */
  makeDue(): void {
    this.#dueAtMs = this.#now();
  }
}
