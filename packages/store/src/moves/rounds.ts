import { limits } from '@flotilla/wire';

/** Number of rounds within which the backlog must halve. */
const PATIENCE = 3;
/** Time for a new limit to reach the source and take effect. */
const SETTLE_MS = 4_000;
/** Divides the limit at once when throttled writers force a restart before three rounds complete. */
const OUTRUN_DIVISOR = 8;

/**
 * Detects whether a copy is catching up with its writers. A round ends when the target has applied as many
 * bytes as the backlog held at its start. If three consecutive rounds do not halve the backlog, writers are
 * limited to half the copy rate of the last round.
 *
 * The source meters command bytes, but the copy carries whole records: a ten-byte append can add a megabyte
 * to the backlog. So the limit halves again whenever three more rounds fail to halve the backlog.
 */
export class Rounds {
  #openedAtMs = 0;
  #opened = 0;
  #taken = 0;
  /** The last reported backlog. */
  #open = 0;
  #lastRate = 0;
  /** The backlog at the start of each recent round. */
  #starts: number[] = [];
  /** The fraction of `#lastRate` allowed to writers; 1 while unthrottled. */
  #share = 1;
  #lowerAfterMs = 0;

  /** The write limit in bytes per second, or undefined if no throttling is needed. */
  get writersMax(): number | undefined {
    return this.#share < 1 ? Math.max(1, Math.floor(this.#lastRate * this.#share)) : undefined;
  }

  /** Records changes applied by the target. */
  took(bytes: number): void {
    this.#taken += bytes;
  }

  /** Records the source's backlog at the time of a request for changes. */
  told(openBytes: number, nowMs: number): void {
    this.#open = openBytes;
    if (this.#starts.length > 0 && this.#taken < this.#opened) return;
    if (this.#starts.length > 0) {
      const seconds = Math.max(1, nowMs - this.#openedAtMs) / 1_000;
      this.#lastRate = this.#taken / seconds;
    }
    this.#starts.push(openBytes);
    if (this.#starts.length > PATIENCE + 1) this.#starts.shift();
    const first = this.#starts[0] as number;
    const isFull = this.#starts.length === PATIENCE + 1;
    const isLosing = isFull && openBytes > limits.freezeBytes && openBytes > first / 2;
    // The share never rises before the freeze, because faster writes would rebuild the backlog.
    if (isLosing && nowMs >= this.#lowerAfterMs) {
      this.#share /= 2;
      this.#lowerAfterMs = nowMs + SETTLE_MS;
      this.#starts = [openBytes];
    }
    this.#opened = Math.max(openBytes, limits.importPieceBytes);
    this.#openedAtMs = nowMs;
    this.#taken = 0;
  }

  /** Throttles writers from the start of a repeatedly restarted copy, based on the copy's rate. */
  holdWriters(bytesPerSecond: number): void {
    // Otherwise the target was down or paused, and the writers did not cause the restart.
    const wasOutrun = this.#starts.length > 0 && this.#open > this.#opened;
    if (this.#share === 1) this.#share = 1 / 2;
    else if (wasOutrun) this.#share /= OUTRUN_DIVISOR;
    this.#lastRate = Math.max(bytesPerSecond, limits.importPieceBytes);
  }

  /** Discards the round history but keeps the current limit. */
  restart(): void {
    this.#starts = [];
    this.#taken = 0;
  }
}
