import type { KeyRange } from '../key-ranges.ts';

/** More than a full table has pages. What is forgotten goes with the checkpoint. */
const RANGES_MAX = 1_024;

/** What the active table was told by `StateStore.filled`, handed out in portions that are worth a sync each. */
export class FilledRanges {
  readonly #portionBytes: number;
  readonly #open: (KeyRange & { readonly bytes: number })[] = [];
  #committed: (KeyRange & { readonly bytes: number })[] = [];

  constructor(portionBytes: number) {
    this.#portionBytes = portionBytes;
  }

  get isDue(): boolean {
    return this.#bytes >= this.#portionBytes;
  }

  /** Ranges come faster than portions go, and are most of the `writtenBytes` that a checkpoint would take now. */
  floods(writtenBytes: number): boolean {
    return this.#bytes >= Math.max(2 * this.#portionBytes, writtenBytes / 2);
  }

  add(from: Uint8Array, to: Uint8Array, bytes: number): void {
    if (this.#open.length + this.#committed.length < RANGES_MAX) this.#open.push({ from, to, bytes });
  }

  commit(): void {
    this.#committed.push(...this.#open.splice(0));
  }

  takePortion(): readonly KeyRange[] {
    let left = this.#portionBytes;
    const last = this.#committed.findIndex(({ bytes }) => {
      left -= bytes;
      return left <= 0;
    });
    return this.#committed.splice(0, last + 1);
  }

  /** A checkpoint takes all but those of the open transaction. */
  sealed(): void {
    this.#committed = [];
  }

  get #bytes(): number {
    return this.#committed.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
