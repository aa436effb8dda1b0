import { TokenBucket } from '@flotilla/base';
import { limits } from '@flotilla/wire';

/** Of each second, how long pages of full size may be on their way into the logs and states of a group. */
const BUSY_MS_PER_SECOND = 50;
/** What a full page counts for at most: some four a second pass, since a move may be what a busy store waits for. */
const PAGE_MS_MAX = 12.5;
/** A page holds up what is behind it in logs, links and loops: who gives way sends four small ones instead. */
const PACED_PAGE_BYTES = limits.importPieceBytes / 4;
/** Pieces of one move that are proposed and not applied: so much may stand before a client's write in a link or a log. */
const PACED_PIECES = 4;
/** With four, logs, links and disks would rest while each of them waits for another (decision 35). */
export const UNPACED_PIECES = 8;

/**
 * How fast all moves into a store may copy together. Pages keep to the rate of the policy, and give way: the longer one
 * takes to be committed and applied, because others work there, too, the longer the next one waits. Changes keep to the
 * rate alone, since a copy that falls behind its writers has to slow them down.
 */
export class CopyPace {
  readonly #bytes: TokenBucket;
  /** What the last page took from its proposal to the applied state. */
  #pageMs = PAGE_MS_MAX;
  #nextPageAtMs = 0;

  constructor(nowMs: number) {
    this.#bytes = new TokenBucket(0, nowMs);
  }

  /** As the policy says; 0 for all that is possible, and then nothing gives way. */
  setRate(bytesPerSecond: number, nowMs: number): void {
    this.#bytes.setRate(bytesPerSecond, nowMs);
  }

  /** That of the policy; 0 if there is no limit. */
  get bytesPerSecond(): number {
    return this.#bytes.bytesPerSecond;
  }

  /** True if a piece of this kind may be asked for now. */
  allows(kind: 'page' | 'changes', nowMs: number): boolean {
    return this.#bytes.allows(nowMs) && (kind === 'changes' || this.restMs(nowMs) === 0);
  }

  /** What is left of the rest after the last page. Time that was not used is not saved: pages in a row hold up others. */
  restMs(nowMs: number): number {
    return this.#bytes.isLimited ? Math.max(0, Math.floor(this.#nextPageAtMs - nowMs)) : 0;
  }

  /** How large a page may be. */
  get pageBytes(): number {
    return this.#bytes.isLimited ? PACED_PAGE_BYTES : limits.importPieceBytes;
  }

  /** How many pieces of one move may be on their way into its log. */
  get piecesMax(): number {
    return this.#bytes.isLimited ? PACED_PIECES : UNPACED_PIECES;
  }

  /** A piece arrived. */
  take(kind: 'page' | 'changes', bytes: number, nowMs: number): void {
    this.#bytes.take(bytes);
    if (kind === 'changes' || !this.#bytes.isLimited) return;
    const busyMs = this.#pageMs * (bytes / limits.importPieceBytes);
    this.#nextPageAtMs = Math.max(this.#nextPageAtMs, nowMs) + (1_000 * busyMs) / BUSY_MS_PER_SECOND;
  }

  /** A page was applied so long after it was proposed. */
  applied(tookMs: number): void {
    this.#pageMs = Math.min(tookMs, PAGE_MS_MAX);
  }
}
