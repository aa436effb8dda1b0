/** What one of those that wait may send before it waits again: about what one read of a socket brings. */
const SHARE_BYTES = 64 * 1024;
/** What was not used is kept for so long. */
const SAVED_MS = 1000;

export type Granted = (bytes: number) => void;

/** A rate in bytes that many share: each gets a share at a time, in the order of their asking. */
export class Allowance {
  readonly #shareMs: number;
  readonly #waiting = new Set<Granted>();
  #timer: NodeJS.Timeout | undefined;
  #nextAtMs = 0;

  constructor(bytesPerSecond: number) {
    this.#shareMs = (1000 * SHARE_BYTES) / bytesPerSecond;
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
    this.#timer = setTimeout(() => this.#grant(), Math.max(0, this.#nextAtMs - performance.now()));
  }

  #grant(): void {
    this.#timer = undefined;
    const now = performance.now();
    this.#nextAtMs = Math.max(this.#nextAtMs, now - SAVED_MS);
    for (const granted of this.#waiting) {
      if (this.#nextAtMs > now) break;
      this.#nextAtMs += this.#shareMs;
      this.#waiting.delete(granted);
      granted(SHARE_BYTES);
    }
    this.#wait();
  }
}
