import { TokenBucket } from '@flotilla/base';
import { limits } from '@flotilla/wire';

/** The time per second that full-size pages may spend between proposal and apply. */
const BUSY_MS_PER_SECOND = 50;
/**
 * Caps the cost of a full page so that about four pass per second: a busy store may need the move to finish.
 */
const PAGE_MS_MAX = 12.5;
/**
 * A page delays the work behind it in logs, links and event loops, so a rate-limited copy uses smaller pages.
 */
const PACED_PAGE_BYTES = limits.importPieceBytes / 4;
/** Unapplied chunks per move. This bounds the data ahead of a client's write in a link or log. */
const PACED_CHUNKS = 4;
/** With only four, logs, links and disks would idle while waiting for each other (decision 35). */
export const UNPACED_CHUNKS = 8;

/**
 * Limits the combined copy rate of all moves into a store. Pages obey the policy's rate and also yield to
 * other work: the longer a page takes to commit and apply, the longer the next one waits. Changes obey only
 * the rate, because a copy that falls behind has to throttle writers.
 */
export class CopyRateLimiter {
  readonly #bytes: TokenBucket;
  /** Latency of the last page, from proposal to apply. */
  #pageMs = PAGE_MS_MAX;
  #nextPageAtMs = 0;

  constructor(nowMs: number) {
    this.#bytes = new TokenBucket(0, nowMs);
  }

  /** Sets the policy's rate. 0 disables both the limit and yielding. */
  setRate(bytesPerSecond: number, nowMs: number): void {
    this.#bytes.setRate(bytesPerSecond, nowMs);
  }

  /** The policy's rate, or 0 if unlimited. */
  get bytesPerSecond(): number {
    return this.#bytes.bytesPerSecond;
  }

  /** Whether a chunk of this kind may be requested now. */
  allows(kind: 'page' | 'changes', nowMs: number): boolean {
    return this.#bytes.allows(nowMs) && (kind === 'changes' || this.pageDelayMs(nowMs) === 0);
  }

  /**
   * Returns the delay until the next page. Idle time earns no credit, because a burst of pages delays
   * clients.
   */
  pageDelayMs(nowMs: number): number {
    return this.#bytes.isLimited ? Math.max(0, Math.floor(this.#nextPageAtMs - nowMs)) : 0;
  }

  /** Maximum page size. */
  get pageBytes(): number {
    return this.#bytes.isLimited ? PACED_PAGE_BYTES : limits.importPieceBytes;
  }

  /** Maximum number of unapplied chunks per move. */
  get chunksMax(): number {
    return this.#bytes.isLimited ? PACED_CHUNKS : UNPACED_CHUNKS;
  }

  /** Charges for a received chunk. */
  take(kind: 'page' | 'changes', bytes: number, nowMs: number): void {
    this.#bytes.take(bytes);
    if (kind === 'changes' || !this.#bytes.isLimited) return;
    const busyMs = this.#pageMs * (bytes / limits.importPieceBytes);
    this.#nextPageAtMs = Math.max(this.#nextPageAtMs, nowMs) + (1_000 * busyMs) / BUSY_MS_PER_SECOND;
  }

  /** Records a page's latency from proposal to apply. */
  applied(tookMs: number): void {
    this.#pageMs = Math.min(tookMs, PAGE_MS_MAX);
  }
}
