/** Tracks failed authentication by sender. Five failures in a minute block the sender for a minute. */

const FAILURES_MAX = 5;
const WINDOW_MS = 60_000;
const BLOCK_MS = 60_000;
/** Beyond this limit, the sender with the oldest failure is evicted. */
const SENDERS_MAX = 4096;

interface FailureWindow {
  failures: number;
  /** The window begins with its first failure. */
  sinceMs: number;
  blockedUntilMs: number;
}

export class FailedAttempts {
  readonly #bySender = new Map<string, FailureWindow>();

  /** Returns the remaining block time, or 0. */
  waitMs(sender: string, nowMs: number): number {
    return Math.max(0, (this.#bySender.get(sender)?.blockedUntilMs ?? 0) - nowMs);
  }

  failed(sender: string, nowMs: number): void {
    const known = this.#bySender.get(sender);
    const isFresh = known !== undefined && nowMs - known.sinceMs < WINDOW_MS;
    const record = isFresh ? known : { failures: 0, sinceMs: nowMs, blockedUntilMs: 0 };
    record.failures++;
    if (record.failures >= FAILURES_MAX) record.blockedUntilMs = nowMs + BLOCK_MS;
    // Reinsert to keep the map ordered by last failure.
    this.#bySender.delete(sender);
    this.#bySender.set(sender, record);
    if (this.#bySender.size <= SENDERS_MAX) return;
    const [oldest] = this.#bySender.keys();
    this.#bySender.delete(oldest as string);
  }
}
