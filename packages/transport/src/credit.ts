import { TokenBucket } from '@flotilla/base';

/** Lost advances that are tolerated. The bucket refills by one advance per second. */
const LOSSES_MAX = 2;
/** The debt limit, in advances, so that legitimate clients are not throttled long after an attack. */
const DEBT_MAX = 8;

/**
 * Bytes that a newcomer may send before it has shown that they make sense. Any number of honest ones get their advance.
 * Whoever spends it on nothing and comes again would be read at full speed, so losses stop the lending for a while.
 */
export class Credit {
  readonly #advanceBytes: number;
  readonly #bucket: TokenBucket;

  constructor(advanceBytes: number) {
    this.#advanceBytes = advanceBytes;
    this.#bucket = new TokenBucket(advanceBytes, 0, LOSSES_MAX * advanceBytes);
  }

  /** Bytes for one newcomer; 0 while too much was lost lately. */
  advance(nowMs: number): number {
    return this.#bucket.refill(nowMs) < 0 ? 0 : this.#advanceBytes;
  }

  /** Somebody left who had spent so much of its advance, and never asked for what can be answered. */
  lose(bytes: number, nowMs: number): void {
    this.#bucket.take(Math.min(bytes, this.#bucket.refill(nowMs) + DEBT_MAX * this.#advanceBytes));
  }
}
