import { TokenBucket } from '@flotilla/base';

/** Bytes granted to a waiter at a time: about one socket read. */
const SHARE_BYTES = 64 * 1024;
/** Unused capacity accumulates for at most this long. */
const BURST_MS = 1000;

export type Granted = (bytes: number) => void;

/** A byte rate limit shared by many sockets. Waiters receive one share at a time, in FIFO order. */
export class SharedRateLimit {
  readonly #bucket: TokenBucket;
  readonly #waiting = new Set<Granted>();
  #timer: NodeJS.Timeout | undefined;

  constructor(bytesPerSecond: number) {
    this.#bucket = new TokenBucket(bytesPerSecond, performance.now(), (bytesPerSecond * BURST_MS) / 1000);
  }

  request(granted: Granted): void {
    this.#waiting.add(granted);
    this.#wait();
  }

  /** Cancels a request, so that a closed socket does not consume a share. */
  cancel(granted: Granted): void {
    this.#waiting.delete(granted);
  }

  #wait(): void {
    if (this.#timer !== undefined || this.#waiting.size === 0) return;
    this.#timer = setTimeout(() => this.#grant(), this.#bucket.debtMs(performance.now()));
  }

  #grant(): void {
    this.#timer = undefined;
    this.#bucket.refill(performance.now());
    for (const granted of this.#waiting) {
      if (this.#bucket.balance < 0) break;
      this.#bucket.take(SHARE_BYTES);
      this.#waiting.delete(granted);
      granted(SHARE_BYTES);
    }
    this.#wait();
  }
}
