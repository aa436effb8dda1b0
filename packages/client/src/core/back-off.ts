import type { Random } from '@flotilla/ports';
import { tuning } from './options.ts';

/** Full jitter: uniform between zero and a bound that doubles with each failure. */
export function fullJitterMs(random: Random, failures: number): number {
  const bound = Math.min(tuning.backoffMax, tuning.backoffMin * 2 ** Math.min(failures, 16));
  return random.below(bound);
}

/**
 * Backoff while a group has no leader: a third of the elapsed time, jittered. An election takes about 200 ms,
 * by which time an exponential backoff would be as long as the election itself.
 */
export function seekDelayMs(random: Random, elapsedMs: number): number {
  const bound = Math.min(tuning.seekMax, Math.max(tuning.backoffMin, elapsedMs / 3));
  return bound / 2 + random.below(Math.ceil(bound / 2));
}

/**
 * Backoff for a throttled write: `retryAfterMs` plus jitter. The jitter range starts at `retryAfterMs` and
 * doubles with each attempt, so that throttled writes do not retry together.
 */
export function throttleDelayMs(random: Random, retryAfterMs: number, pauses: number): number {
  const spread = Math.min(tuning.throttleMax, Math.max(1, retryAfterMs) * 2 ** Math.min(pauses, 16));
  return retryAfterMs + random.below(Math.ceil(spread));
}

/**
 * Token bucket for retries against an overloaded store. A retry costs 5 of at most 500 tokens and a
 * successful frame refunds half a token, which limits retries to a tenth of the requests. The bucket also
 * refills slowly over time, so a client that sees only rejections still retries occasionally.
 */
export class RetryBudget {
  static readonly max = 500;
  static readonly cost = 5;
  #tokens: number = RetryBudget.max;
  #paidMs = 0;

  get tokens(): number {
    return this.#tokens;
  }

  succeed(): void {
    if (this.#tokens < RetryBudget.max) this.#tokens = Math.min(RetryBudget.max, this.#tokens + 0.5);
  }

  take(nowMs: number): boolean {
    const seconds = Math.max(0, nowMs - this.#paidMs) / 1000;
    this.#paidMs = nowMs;
    this.#tokens = Math.min(RetryBudget.max, this.#tokens + 2 * seconds);
    if (this.#tokens < RetryBudget.cost) return false;
    this.#tokens -= RetryBudget.cost;
    return true;
  }
}
