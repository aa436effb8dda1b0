import type { Histogram } from '@flotilla/base';

const PERIOD_MS = 5_000;

/** Derives the latency of the last few seconds from a cumulative histogram. */
export class Pace {
  readonly #totals: () => Histogram;
  readonly #now: () => number;
  #counts: readonly number[] = [];
  #sum = 0;
  #seenAt: number;
  /** 0 without samples. */
  meanMs = 0;
  /** Rounded up to a bucket bound; 0 without samples. */
  p99Ms = 0;

  constructor(totals: () => Histogram, now: () => number) {
    this.#totals = totals;
    this.#now = now;
    this.#seenAt = now();
  }

  tick(): void {
    if (this.#now() - this.#seenAt < PERIOD_MS) return;
    this.#seenAt = this.#now();
    const { counts, sum, bounds } = this.#totals();
    const latest = counts.map((count, at) => count - (this.#counts[at] ?? 0));
    const times = latest.reduce((total, count) => total + count, 0);
    this.meanMs = times === 0 ? 0 : (sum - this.#sum) / times;
    this.p99Ms = times === 0 ? 0 : boundOf(latest, times * 0.99, bounds);
    this.#counts = [...counts];
    this.#sum = sum;
  }
}

/** Returns the bound of the bucket with the sample of this rank. Overflow is reported as the last bound. */
function boundOf(counts: readonly number[], many: number, bounds: readonly number[]): number {
  let seen = 0;
  const at = counts.findIndex((count) => {
    seen += count;
    return seen >= many;
  });
  return bounds[at] ?? bounds.at(-1) ?? 0;
}
