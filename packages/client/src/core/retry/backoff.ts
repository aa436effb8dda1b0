import { backoffMs, TokenBucket } from '@flotilla/base';
import type { Random } from '@flotilla/ports';
import { tuning } from '../options.ts';

/** Full jitter: uniform between zero and a bound that doubles with each failure. */
export function fullJitterMs(random: Random, failures: number): number {
  return random.below(backoffMs(failures, tuning.backoffMin, tuning.backoffMax));
}

/** Polls and backup steps count failures up to this number, which limits their backoff to under a second. */
export const FAILURES_MAX = 5;

/** Returns the delay before a retry. The first retry is immediate, and later ones use full jitter. */
export function retryDelayMs(random: Random, failures: number): number {
  return failures === 0 ? 0 : fullJitterMs(random, failures);
}

/**
 * The delay to advise for a call that the client has refused. The estimate extrapolates from the last replies, so it
 * is far too high after a stall. It also counts queued calls that will be refused or time out.
 */
export function advisedDelayMs(estimateMs: number): number {
  return Math.min(Math.ceil(estimateMs), tuning.advisedDelayMax);
}

/** Backoff after a conflict between transactions, which usually ends within one commit. */
export function conflictDelayMs(random: Random, conflicts: number): number {
  return random.below(backoffMs(conflicts, tuning.conflictMin, tuning.conflictMax));
}

/**
 * Backoff while a group has no leader: a third of the elapsed time, jittered. An election takes about 200 ms,
 * by which time an exponential backoff would be as long as the election itself.
 */
export function seekDelayMs(random: Random, elapsedMs: number): number {
  const bound = Math.min(tuning.seekMax, Math.max(tuning.backoffMin, elapsedMs / 3));
  return bound / 2 + random.below(Math.ceil(bound / 2));
}

/** Backoff of a call that has waited for a cold value for `elapsedMs`. */
export function coldDelayMs(random: Random, retryAfterMs: number, elapsedMs: number): number {
  const delayMs = Math.max(retryAfterMs, Math.min(elapsedMs, tuning.arrival) / 4);
  return elapsedMs < tuning.arrival ? delayMs : Math.max(delayMs, seekDelayMs(random, elapsedMs));
}

/**
 * Backoff for a throttled write: `retryAfterMs` plus jitter. The jitter range starts at `retryAfterMs` and
 * doubles with each attempt, so that throttled writes do not retry together.
 */
export function throttleDelayMs(random: Random, retryAfterMs: number, pauses: number): number {
  const spread = backoffMs(pauses, Math.max(1, retryAfterMs), tuning.throttleMax);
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
  static readonly refillPerSecond = 2;
  readonly #bucket = new TokenBucket(RetryBudget.refillPerSecond, 0, RetryBudget.max);

  get tokens(): number {
    return this.#bucket.balance;
  }

  succeed(): void {
    this.#bucket.refund(0.5);
  }

  take(nowMs: number): boolean {
    if (this.#bucket.refill(nowMs) < RetryBudget.cost) return false;
    this.#bucket.take(RetryBudget.cost);
    return true;
  }
}
