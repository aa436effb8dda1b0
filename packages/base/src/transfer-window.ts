const BYTES_MIN = 65_536;
/** The queueing delay that a transfer may cause, as a fraction of its shortest latency. */
const QUEUE_SHARE = 1 / 4;
/** After this long at the minimum size, the delay is not caused by the transfer: its path has become longer. */
const REBASE_MS = 1_000;

/** A part of a transfer that has been sent. */
export interface TransferPart {
  readonly bytes: number;
  readonly sentAtMs: number;
}

/**
 * Limits the unacknowledged bytes of a bulk transfer to what its path can carry: bandwidth times round trip, and a short
 * queue. The window doubles per round trip while latency stays near the shortest seen, and halves while it does not.
 */
export class TransferWindow {
  bytes: number = BYTES_MIN;
  inFlightBytes = 0;
  /** The latency of the last acknowledged part. */
  latestMs = 0;
  readonly #bytesMax: number;
  #shortestMs: number = Number.POSITIVE_INFINITY;
  #aboveMinAtMs = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The latency of the path without a queue; Infinity until a part is acknowledged. */
  get shortestMs(): number {
    return this.#shortestMs;
  }

  /** Whether the path could carry more than the window may hold. */
  get isAtMax(): boolean {
    return this.bytes === this.#bytesMax;
  }

  /** Whether a part fits the window. A single part always fits. */
  fits(bytes: number): boolean {
    return this.inFlightBytes === 0 || this.inFlightBytes + bytes <= this.bytes;
  }

  send(bytes: number, nowMs: number): TransferPart {
    this.inFlightBytes += bytes;
    return { bytes, sentAtMs: nowMs };
  }

  /**
   * Adapts the window to the latency of a part. `queueMs` is the queueing delay that is acceptable even on the
   * shortest path.
   */
  acknowledge(part: TransferPart, nowMs: number, queueMs: number): void {
    this.latestMs = nowMs - part.sentAtMs;
    const isStuck = this.bytes === BYTES_MIN && nowMs - this.#aboveMinAtMs > REBASE_MS;
    this.#shortestMs = isStuck ? this.latestMs : Math.min(this.#shortestMs, this.latestMs);
    if (this.bytes > BYTES_MIN || isStuck) this.#aboveMinAtMs = nowMs;
    if (this.latestMs > (1 + QUEUE_SHARE) * this.#shortestMs + queueMs) {
      this.bytes = Math.max(BYTES_MIN, this.bytes - Math.ceil(part.bytes / 2));
    } else if (2 * this.inFlightBytes >= this.bytes) {
      // A window that is not used proves nothing about the path.
      this.bytes = Math.min(this.#bytesMax, this.bytes + part.bytes);
    }
    this.release(part);
  }

  /** Ends a part whose latency says nothing about the path. */
  release(part: TransferPart): void {
    this.inFlightBytes -= part.bytes;
  }

  /** Starts again from the minimum size, after a timeout or a refusal. */
  collapse(): void {
    this.bytes = BYTES_MIN;
  }
}
