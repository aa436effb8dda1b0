/** The default capacity, expressed as time at the full rate. */
const BURST_MS = 50;

/**
 * A rate limiter whose tokens are usually bytes. It starts full. A request larger than the balance leaves a
 * debt that delays the next one, so chunks of any size pass while the average rate holds.
 */
export class TokenBucket {
  readonly #capacity: number | undefined;
  #bytesPerMs: number;
  #left: number;
  #atMs: number;

  /** Creates a full bucket. With a rate of 0, `allows` admits every request. */
  constructor(bytesPerSecond: number, nowMs: number, capacity?: number) {
    this.#capacity = capacity;
    this.#bytesPerMs = bytesPerSecond / 1_000;
    this.#left = this.#full;
    this.#atMs = nowMs;
  }

  /** Changes the rate. Any debt is kept and repaid at the new rate. */
  setRate(bytesPerSecond: number, nowMs: number): void {
    if (this.#bytesPerMs === bytesPerSecond / 1_000) return;
    this.refill(nowMs);
    const hadRate = this.#bytesPerMs > 0;
    this.#bytesPerMs = bytesPerSecond / 1_000;
    this.#left = hadRate ? Math.min(this.#left, this.#full) : this.#full;
  }

  get bytesPerSecond(): number {
    return 1_000 * this.#bytesPerMs;
  }

  get isLimited(): boolean {
    return this.#bytesPerMs > 0;
  }

  /** Whether a request is admitted now. */
  allows(nowMs: number): boolean {
    return !this.isLimited || this.refill(nowMs) > 0;
  }

  /** The balance as of the last refill. Negative while in debt. */
  get balance(): number {
    return this.#left;
  }

  take(bytes: number): void {
    this.#left -= bytes;
  }

  /** Adds tokens, up to the capacity. */
  refund(bytes: number): void {
    this.#left = Math.min(this.#full, this.#left + bytes);
  }

  /** Adds the tokens accrued since the last refill and returns the balance. */
  refill(nowMs: number): number {
    this.refund(Math.max(0, nowMs - this.#atMs) * this.#bytesPerMs);
    this.#atMs = nowMs;
    return this.#left;
  }

  /** The time until the debt is repaid, or 0 if there is none. */
  debtMs(nowMs: number): number {
    return this.refill(nowMs) < 0 ? -this.#left / this.#bytesPerMs : 0;
  }

  get #full(): number {
    return this.#capacity ?? this.#bytesPerMs * BURST_MS;
  }
}
