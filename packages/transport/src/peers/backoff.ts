import { backoffMs } from '@flotilla/base';
import type { Random } from '@flotilla/ports';

/** Exponential backoff with jitter between dial attempts. */
export class Backoff {
  readonly #minMs: number;
  readonly #maxMs: number;
  readonly #random: Random;
  #failures = 0;

  constructor(minMs: number, maxMs: number, random: Random) {
    this.#minMs = minMs;
    this.#maxMs = maxMs;
    this.#random = random;
  }

  /** Failures since the last success. */
  get failures(): number {
    return this.#failures;
  }

  failed(): void {
    this.#failures++;
  }

  /** Makes the next attempt immediate. */
  reset(): void {
    this.#failures = 0;
  }

  /** Returns 0 after a success, otherwise 50-100% of a delay that doubles up to the limit. */
  delayMs(): number {
    if (this.#failures === 0) return 0;
    const full = backoffMs(this.#failures - 1, this.#minMs, this.#maxMs);
    return full * (0.5 + this.#random.below(1024) / 2048);
  }
}
