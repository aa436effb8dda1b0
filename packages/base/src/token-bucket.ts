/** The burst size, expressed as time at the full rate. */
const BURST_MS = 50;

/**
 * A byte rate limiter. A request larger than the balance is admitted and leaves a debt that delays the next
 * one, so chunks of any size pass while the average rate holds.
 */
export class TokenBucket {
  #bytesPerMs: number;
  #left: number;
  #atMs: number;

  /** A rate of 0 means unlimited. */
  constructor(bytesPerSecond: number, nowMs: number) {
    this.#bytesPerMs = bytesPerSecond / 1_000;
    this.#left = this.#full;
    this.#atMs = nowMs;
  }

  /** Any debt is kept and repaid at the new rate. */
  setRate(bytesPerSecond: number, nowMs: number): void {
    if (this.#bytesPerMs === bytesPerSecond / 1_000) return;
    this.#fill(nowMs);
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
    if (this.#bytesPerMs === 0) return true;
    this.#fill(nowMs);
    return this.#left > 0;
  }

  take(bytes: number): void {
    if (this.#bytesPerMs > 0) this.#left -= bytes;
  }

  get #full(): number {
    return this.#bytesPerMs * BURST_MS;
  }

  #fill(nowMs: number): void {
    this.#left = Math.min(this.#full, this.#left + Math.max(0, nowMs - this.#atMs) * this.#bytesPerMs);
    this.#atMs = nowMs;
  }
}
