import { assert } from './assert.ts';

/** Bucket upper bounds for durations in ms, from a memory copy to a stalled disk. */
const DURATION_BOUNDS_MS: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000,
];

/**
 * A fixed-bucket histogram. `observe` costs a few comparisons and does not allocate, so it suits hot paths.
 */
export class Histogram {
  readonly bounds: readonly number[];
  /** Non-cumulative count per inclusive upper bound; the last element counts values above all bounds. */
  readonly counts: number[];
  count = 0;
  sum = 0;

  constructor(bounds: readonly number[] = DURATION_BOUNDS_MS) {
    assert(
      bounds.length > 0 && bounds.every((bound, at) => at === 0 || bound > (bounds[at - 1] as number)),
      () => {
        return `histogram bounds must be increasing: ${bounds.join(', ')}`;
      },
    );
    this.bounds = bounds;
    this.counts = new Array<number>(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    const { bounds, counts } = this;
    let at = 0;
    while (at < bounds.length && value > (bounds[at] as number)) at++;
    counts[at] = (counts[at] as number) + 1;
    this.count++;
    this.sum += value;
  }
}
