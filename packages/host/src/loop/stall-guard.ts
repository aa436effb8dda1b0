import type { Clock } from '@flotilla/ports';
import type { HostTuning } from '../tuning.ts';

/**
 * Detects event loop stalls, and steps of the wall clock relative to the monotonic clock. Either may mean
 * that the process was suspended, so no lease may rely on an earlier round.
 *
 * The clocks are sampled at least once per tick. Every pause above the limit is detected, and one that is up
 * to a tick shorter may also count. So does the interval of a resting host, which has no lease to lose.
 */
export class StallGuard {
  readonly #clock: Clock;
  readonly #tuning: HostTuning;
  #seenAt: number;
  #difference: number;
  /** The time after which a round must have started in order to count. */
  barrier: number = Number.NEGATIVE_INFINITY;
  /**
   * When the last clock step was detected. The monotonic clock may have stopped, so the age of earlier events
   * is unknown.
   */
  steppedAt: number = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, tuning: HostTuning) {
    this.#clock = clock;
    this.#tuning = tuning;
    this.#seenAt = clock.monoMs();
    this.#difference = clock.wallMs() - this.#seenAt;
  }

  /** Called at every tick, at the start of every turn, and before lease reads are delivered. */
  observe(): void {
    const now = this.#clock.monoMs();
    const difference = this.#clock.wallMs() - now;
    const stalled = now - this.#seenAt > this.#tuning.stallMs;
    const stepped = Math.abs(difference - this.#difference) > this.#tuning.clockStepMs;
    this.#seenAt = now;
    this.#difference = difference;
    if (stalled || stepped) this.barrier = now;
    if (stepped) this.steppedAt = now;
  }
}
