import { limits } from '@flotilla/wire';

/** Number of rounds within which the backlog must halve. */
const ROUNDS_TO_HALVE = 3;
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
export class CatchUpRounds {
  #roundStartMs = 0;
  #roundBytes = 0;
  #appliedBytes = 0;
  /** The last reported backlog. */
  #backlogBytes = 0;
  #lastRate = 0;
  /** The backlog at the start of each recent round. */
  #starts: number[] = [];
  /** The fraction of `#lastRate` allowed to writers; 1 while unthrottled. */
  #share = 1;
  #lowerAfterMs = 0;

  /** The write limit in bytes per second, or undefined if no throttling is needed. */
  get writeLimit(): number | undefined {
    return this.#share < 1 ? Math.max(1, Math.floor(this.#lastRate * this.#share)) : undefined;
  }

  /** Records changes applied by the target. */
  recordApplied(bytes: number): void {
    this.#appliedBytes += bytes;
  }

  /** Records the source's backlog at the time of a request for changes. */
  recordBacklog(openBytes: number, nowMs: number): void {
    this.#backlogBytes = openBytes;
    if (this.#starts.length > 0 && this.#appliedBytes < this.#roundBytes) return;
    if (this.#starts.length > 0) {
      const seconds = Math.max(1, nowMs - this.#roundStartMs) / 1_000;
      this.#lastRate = this.#appliedBytes / seconds;
    }
    this.#starts.push(openBytes);
    if (this.#starts.length > ROUNDS_TO_HALVE + 1) this.#starts.shift();
    const first = this.#starts[0] as number;
    const isFull = this.#starts.length === ROUNDS_TO_HALVE + 1;
    const isLosing = isFull && openBytes > limits.freezeBytes && openBytes > first / 2;
    // The share never rises before the freeze, because faster writes would rebuild the backlog.
    if (isLosing && nowMs >= this.#lowerAfterMs) {
      this.#share /= 2;
      this.#lowerAfterMs = nowMs + SETTLE_MS;
      this.#starts = [openBytes];
    }
    this.#roundBytes = Math.max(openBytes, limits.importPieceBytes);
    this.#roundStartMs = nowMs;
    this.#appliedBytes = 0;
  }

  /** Throttles writers from the start of a repeatedly restarted copy, based on the copy's rate. */
  throttleWriters(bytesPerSecond: number): void {
    // Otherwise the target was down or paused, and the writers did not cause the restart.
    const wasOutrun = this.#starts.length > 0 && this.#backlogBytes > this.#roundBytes;
    if (this.#share === 1) this.#share = 1 / 2;
    else if (wasOutrun) this.#share /= OUTRUN_DIVISOR;
    this.#lastRate = Math.max(bytesPerSecond, limits.importPieceBytes);
  }

  /** Discards the round history but keeps the current limit. */
  restart(): void {
    this.#starts = [];
    this.#appliedBytes = 0;
  }
}
