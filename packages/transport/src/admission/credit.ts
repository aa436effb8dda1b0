import { TokenBucket } from '@flotilla/base';

/** The number of wasted advances that is tolerated. The bucket refills by one advance per second. */
const LOSSES_MAX = 2;
/** The debt limit, in advances, so that legitimate clients are not throttled long after an attack. */
const DEBT_MAX = 8;

/**
 * Grants each new connection an advance: bytes that it may send unthrottled before its first valid request.
 * Wasted advances suspend further grants for a while; otherwise a sender could evade throttling by
 * reconnecting.
 */
export class Credit {
  readonly #advanceBytes: number;
  readonly #bucket: TokenBucket;

  constructor(advanceBytes: number) {
    this.#advanceBytes = advanceBytes;
    this.#bucket = new TokenBucket(advanceBytes, 0, LOSSES_MAX * advanceBytes);
  }

  /** Returns the advance for a new connection, or 0 while grants are suspended. */
  advance(nowMs: number): number {
    return this.#bucket.refill(nowMs) < 0 ? 0 : this.#advanceBytes;
  }

  /** Records that a connection used `bytes` of its advance and closed without a valid request. */
  recordLoss(bytes: number, nowMs: number): void {
    this.#bucket.take(Math.min(bytes, this.#bucket.refill(nowMs) + DEBT_MAX * this.#advanceBytes));
  }
}
