/** Keeps the factor finite. 2^30 ms is 12 days, which exceeds any useful `maxMs`. */
const EXPONENT_MAX = 30;

/**
 * Exponential backoff: `firstMs`, doubled for each of the `retries` made so far, and capped at `maxMs`.
 * Callers that need jitter draw it from their own random source.
 */
export function backoffMs(retries: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(retries, EXPONENT_MAX));
}
