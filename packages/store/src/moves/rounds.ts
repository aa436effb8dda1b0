import { limits } from '@flotilla/wire';

/** Rounds after which what is open must have halved. */
const PATIENCE = 3;
/** A limit has reached the source, and has shown what it does, after this time. */
const SETTLE_MS = 4_000;
/** Writers that outrun a copy in spite of their limit leave no time for three rounds: it is divided by this at once. */
const OUTRUN_DIVISOR = 8;

/**
 * Whether a copy catches up with its writers. A round begins with so many bytes open, and ends once as many
 * have been taken in. If three rounds in a row did not halve what is open, the writers are too fast: then they
 * are to be held below half of what the last round took in per second.
 *
 * The source counts the bytes of commands, and the copy carries whole records: an append of ten bytes may open a megabyte.
 * So each time that three more rounds did not halve what is open, the writers' limit is halved once more.
 */
export class Rounds {
  #openedAtMs = 0;
  #opened = 0;
  #taken = 0;
  /** What the source said last. */
  #open = 0;
  #lastRate = 0;
  /** What was open as each of the last rounds began. */
  #starts: number[] = [];
  /** The writers' part of `#lastRate`; 1 while they are not held back. */
  #share = 1;
  #lowerAfterMs = 0;

  /** Bytes per second for the writers; undefined while the copy gets ahead of them by itself. */
  get writersMax(): number | undefined {
    return this.#share < 1 ? Math.max(1, Math.floor(this.#lastRate * this.#share)) : undefined;
  }

  /** Changes were applied in the target. */
  took(bytes: number): void {
    this.#taken += bytes;
  }

  /** The source was asked for changes, and so much was open then. */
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
    // It is never raised before the freeze: writers let loose would only undo what was won.
    if (isLosing && nowMs >= this.#lowerAfterMs) {
      this.#share /= 2;
      this.#lowerAfterMs = nowMs + SETTLE_MS;
      this.#starts = [openBytes];
    }
    this.#opened = Math.max(openBytes, limits.importPieceBytes);
    this.#openedAtMs = nowMs;
    this.#taken = 0;
  }

  /** The copy has to begin again, and not for the first time: writers are held back from the start, by what it can take. */
  holdWriters(bytesPerSecond: number): void {
    // Else it was away, or paused, and that is not their doing.
    const wasOutrun = this.#starts.length > 0 && this.#open > this.#opened;
    if (this.#share === 1) this.#share = 1 / 2;
    else if (wasOutrun) this.#share /= OUTRUN_DIVISOR;
    this.#lastRate = Math.max(bytesPerSecond, limits.importPieceBytes);
  }

  /** What is open next says nothing about the rounds so far. Whether the writers are too fast does not change with that. */
  restart(): void {
    this.#starts = [];
    this.#taken = 0;
  }
}
