import { backoffMs } from '@flotilla/base';

const FIRST_MS = 25;
const MAX_MS = 1_000;

/** Waits longer after each failure in a row. */
export class BackOff {
  failures = 0;
  #untilMs = 0;

  isOver(nowMs: number): boolean {
    return nowMs >= this.#untilMs;
  }

  failed(nowMs: number, atLeastMs = 0): void {
    const waitMs = backoffMs(this.failures, FIRST_MS, MAX_MS);
    this.#untilMs = nowMs + Math.max(waitMs, Math.min(atLeastMs, 60_000));
    this.failures++;
  }

  reset(): void {
    this.failures = 0;
    this.#untilMs = 0;
  }
}
