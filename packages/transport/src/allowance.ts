import { TokenBucket } from '@flotilla/base';

/** What one of those that wait may send before it waits again: about what one read of a socket brings. */
const SHARE_BYTES = 64 * 1024;
/** What was not used is kept for so long. */
const SAVED_MS = 1000;

export type Granted = (bytes: number) => void;

/** A rate in bytes that many share: each gets a share at a time, in the order of their asking. */
export class Allowance {
  readonly #bucket: TokenBucket;
  readonly #waiting = new Set<Granted>();
  #timer: NodeJS.Timeout | undefined;

  constructor(bytesPerSecond: number) {
    this.#bucket = new TokenBucket(bytesPerSecond, performance.now(), (bytesPerSecond * SAVED_MS) / 1000);
  }

  ask(granted: Granted): void {
    this.#waiting.add(granted);
    this.#wait();
  }

  /** Whoever has gone must not take a share from those who wait. */
  leave(granted: Granted): void {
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
