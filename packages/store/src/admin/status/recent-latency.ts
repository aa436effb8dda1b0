import type { Histogram } from '@flotilla/base';
import { PeriodicTask } from '../../node/periodic-task.ts';

const PERIOD_MS = 5_000;

/** Derives the latency of the last few seconds from a cumulative histogram. */
export class RecentLatency {
  readonly #totals: () => Histogram;
  readonly #task: PeriodicTask;
  #counts: readonly number[] = [];
  #sum = 0;
  /** 0 without samples. */
  meanMs = 0;
  /** Rounded up to a bucket bound; 0 without samples. */
  p99Ms = 0;

  constructor(totals: () => Histogram, now: () => number) {
    this.#totals = totals;
    this.#task = new PeriodicTask(now, PERIOD_MS, PERIOD_MS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    const { counts, sum, bounds } = this.#totals();
    const latest = counts.map((count, at) => count - (this.#counts[at] ?? 0));
    const samples = latest.reduce((total, count) => total + count, 0);
    this.meanMs = samples === 0 ? 0 : (sum - this.#sum) / samples;
    this.p99Ms = samples === 0 ? 0 : boundOf(latest, samples * 0.99, bounds);
    this.#counts = [...counts];
    this.#sum = sum;
  }
}

/** Returns the bound of the bucket with the sample of this rank. Overflow is reported as the last bound. */
function boundOf(counts: readonly number[], rank: number, bounds: readonly number[]): number {
  let seen = 0;
  const at = counts.findIndex((count) => {
    seen += count;
    return seen >= rank;
  });
  return bounds[at] ?? bounds.at(-1) ?? 0;
}
