import type { KeyRange } from '../state/key-ranges.ts';

/** Exceeds the imported pages of a full memtable. Ranges without a hint are written by the checkpoint. */
const HINTS_MAX = 1_024;
/** Exceeds what a paced shard copy delivers during one checkpoint. */
const BACKLOG_BATCHES = 3;

interface Hint extends KeyRange {
  readonly bytes: number;
}

/** Collects the `StateStore.filled` hints for the active memtable and batches them into early writes. */
export class FilledRanges {
  readonly #batchBytes: number;
  readonly #open: Hint[] = [];
  #waiting: Hint[] = [];
  /** Since the last checkpoint began. */
  #committedBytes = 0;
  #takenBytes = 0;

  constructor(batchBytes: number) {
    this.#batchBytes = batchBytes;
  }

  get isDue(): boolean {
    return this.#batchesWaiting >= 1;
  }

  /**
   * True if ranges arrive faster than they are written and make up most of `writtenBytes` since the last
   * checkpoint.
   */
  isBacklogged(writtenBytes: number): boolean {
    return this.#batchesWaiting >= BACKLOG_BATCHES && this.#committedBytes > writtenBytes / 2;
  }

  add(from: Uint8Array, to: Uint8Array, bytes: number): void {
    if (this.#open.length + this.#waiting.length < HINTS_MAX) this.#open.push({ from, to, bytes });
  }

  commit(): void {
    for (const hint of this.#open.splice(0)) {
      this.#waiting.push(hint);
      this.#committedBytes += hint.bytes;
    }
  }

  takeBatch(): readonly KeyRange[] {
    const endBytes = this.#takenBytes + this.#batchBytes;
    let count = 0;
    for (const { bytes } of this.#waiting) {
      if (this.#takenBytes >= endBytes) break;
      this.#takenBytes += bytes;
      count++;
    }
    return this.#waiting.splice(0, count);
  }

  /** Drops the committed hints when a checkpoint begins. */
  sealed(): void {
    this.#waiting = [];
    this.#committedBytes = 0;
    this.#takenBytes = 0;
  }

  get #batchesWaiting(): number {
    return (this.#committedBytes - this.#takenBytes) / this.#batchBytes;
  }
}
