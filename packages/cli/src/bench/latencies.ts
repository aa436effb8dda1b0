import {
  build,
  decodeFromCompressedBase64,
  encodeIntoCompressedBase64,
  type Histogram,
} from 'hdr-histogram-js';

const MICROSECONDS_MAX = 3_600_000_000;

/** Latencies to three digits, from a microsecond to an hour, in the format of HdrHistogram. */
export class Latencies {
  readonly #microseconds: Histogram;

  constructor(microseconds: Histogram = empty()) {
    this.#microseconds = microseconds;
  }

  /** Throws if the text is none. */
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

  /** 0 while there are none. */
  percentileMs(percentile: number): number {
    if (this.#microseconds.totalCount === 0) return 0;
    // The histogram answers with the upper end of a range of values, and the greatest one may stand below that.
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
