/**
 * Measures how long a task has blocked the event loop. Reading the clock costs as much as a small step, so it
 * is read only every few steps or after a large one.
 */
export class TimeSlice {
  readonly #msMax: number;
  #begunAt = 0;
  #steps = 0;

  constructor(msMax: number) {
    this.#msMax = msMax;
    this.begin();
  }

  /** Starts a new slice. */
  begin(): void {
    this.#begunAt = performance.now();
    this.#steps = 0;
  }

  get elapsedMs(): number {
    return performance.now() - this.#begunAt;
  }

  /** Records a step that processed `bytes`. Returns true if the task should yield. */
  isOver(bytes = 0): boolean {
    if (++this.#steps % STEPS_PER_CHECK !== 0 && bytes < LARGE_STEP_BYTES) return false;
    return this.elapsedMs >= this.#msMax;
  }
}

const STEPS_PER_CHECK = 32;
const LARGE_STEP_BYTES = 8_192;
