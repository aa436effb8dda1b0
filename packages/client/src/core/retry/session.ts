import { assert } from '@flotilla/base';
import { SESSION_BYTES, sessionLimits } from '@flotilla/wire';

/**
 * A session identifies exactly-once writes. It allocates sequence numbers, tracks the pending ones and
 * derives the floor: the lowest number that is neither completed nor abandoned. Shards may discard results
 * below the floor, so each holder releases its number exactly once.
 *
 * Age is measured on the monotonic clock from before the hello was sent, so it is never underestimated.
 */

const WINDOW = sessionLimits.window;

export class Session {
  readonly id: Uint8Array;
  readonly bornMs: number;
  /** A shard reported the session as expired, so it accepts no new writes. Other shards may still have its results. */
  expired = false;
  /** Shards reject the session as ahead of their log time; it accepts no new writes. */
  isRefused = false;
  /** When the full window started to block writes. */
  fullSinceMs: number | undefined;
  /** The shards that may have a row of the session. */
  readonly shards: Set<number> = new Set();
  #next = 1;
  #floor = 1;
  /** The holders of each open number, indexed by the number modulo the window. */
  readonly #open = new Uint16Array(WINDOW);

  constructor(id: Uint8Array, createdMs: number) {
    assert(id.length === SESSION_BYTES, () => `a session id of ${id.length} bytes`);
    this.id = id;
    this.bornMs = createdMs;
  }

  get floor(): number {
    return this.#floor;
  }

  /**
   * Whether the window of sequence numbers is full. No number can be allocated until the one at the floor is
   * released.
   */
  get isFull(): boolean {
    return this.#next - this.#floor >= WINDOW;
  }

  /** Whether the session accepts new writes. */
  isFresh(nowMs: number): boolean {
    return !this.expired && !this.isRefused && nowMs - this.bornMs < sessionLimits.use;
  }

  /** Whether earlier writes may still be retried. */
  canRetry(nowMs: number): boolean {
    return nowMs - this.bornMs < sessionLimits.use + sessionLimits.retry;
  }

  take(): number {
    assert(!this.isFull, 'the window of a session is full');
    const seq = this.#next;
    this.#next++;
    this.#open[seq % WINDOW] = 1;
    return seq;
  }

  /** Adds holders to an open number, for the commands that replace one whose shard has split. */
  share(seq: number, holders: number): void {
    this.#open[seq % WINDOW] = (this.#open[seq % WINDOW] as number) + holders;
  }

  /** Releases a completed or abandoned number. Returns whether the floor advanced. */
  release(seq: number): boolean {
    assert(seq >= this.#floor && seq < this.#next, () => `sequence number ${seq} is not open`);
    assert(this.#open[seq % WINDOW] !== 0, () => `sequence number ${seq} was released twice`);
    this.share(seq, -1);
    if (seq !== this.#floor || this.#open[seq % WINDOW] !== 0) return false;
    this.fullSinceMs = undefined;
    while (this.#floor < this.#next && this.#open[this.#floor % WINDOW] === 0) this.#floor++;
    return true;
  }
}
