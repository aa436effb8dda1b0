/**
 * Measures how long a piece of work has held up the event loop. Looking at the clock costs as much as a small
 * step of work, so it is done every few steps only, or after a large one.
 */
export class Slice {
  readonly #msMax: number;
  #begunAt = 0;
  #steps = 0;

  constructor(msMax: number) {
    this.#msMax = msMax;
    this.begin();
  }

  /** The loop has had its turn. */
  begin(): void {
    this.#begunAt = performance.now();
    this.#steps = 0;
  }

  /** One more step is done, which moved so many bytes: true if the loop should have its turn now. */
  isOver(bytes = 0): boolean {
    if (++this.#steps % STEPS_PER_LOOK !== 0 && bytes < LARGE_STEP_BYTES) return false;
    return performance.now() - this.#begunAt >= this.#msMax;
  }
}

const STEPS_PER_LOOK = 32;
const LARGE_STEP_BYTES = 8_192;
