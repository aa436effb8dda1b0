import {
  build,
  decodeFromCompressedBase64,
  encodeIntoCompressedBase64,
  type Histogram,
} from 'hdr-histogram-js';

const MICROSECONDS_MAX = 3_600_000_000;

/** An HdrHistogram from a microsecond to an hour, with three significant digits. */
export class Latencies {
  readonly #microseconds: Histogram;

  constructor(microseconds: Histogram = empty()) {
    this.#microseconds = microseconds;
  }

  /** Throws on invalid input. */
  static decode(text: string): Latencies {
    return new Latencies(decodeFromCompressedBase64(text));
  }

  add(ms: number, count = 1): void {
    const microseconds = Math.min(MICROSECONDS_MAX, Math.max(1, Math.round(ms * 1000)));
    this.#microseconds.recordValueWithCount(microseconds, count);
  }

  reset(): void {
    this.#microseconds.reset();
  }

  /** Returns 0 if the histogram is empty. */
  percentileMs(percentile: number): number {
    if (this.#microseconds.totalCount === 0) return 0;
    // The histogram returns a bucket's upper bound, which can exceed the recorded maximum.
    return Math.min(this.#microseconds.getValueAtPercentile(percentile) / 1000, this.maxMs);
  }

  get maxMs(): number {
    return this.#microseconds.maxValue / 1000;
  }

  encode(): string {
    return encodeIntoCompressedBase64(this.#microseconds);
  }
}

function empty(): Histogram {
  return build({
    bitBucketSize: 32,
    autoResize: false,
    lowestDiscernibleValue: 1,
    highestTrackableValue: MICROSECONDS_MAX,
    numberOfSignificantValueDigits: 3,
  });
}
