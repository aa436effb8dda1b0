import { type KeyRange, KeyRanges } from '../key-ranges.ts';

/** What the active table was told by `StateStore.filled`, until it is worth a sync. Ranges that do not fit are forgotten. */
export class FilledRanges {
  readonly #bytesMin: number;
  readonly #open = new KeyRanges();
  readonly #committed = new KeyRanges();
  #openBytes = 0;
  #committedBytes = 0;

  constructor(bytesMin: number) {
    this.#bytesMin = bytesMin;
  }

  get isDue(): boolean {
    return this.#committedBytes >= this.#bytesMin;
  }

  add(range: KeyRange, bytes: number): void {
    if (this.#open.add(range)) this.#openBytes += bytes;
  }

  commit(): void {
    for (const range of this.#open.take()) this.#committed.add(range);
    this.#committedBytes += this.#openBytes;
    this.#openBytes = 0;
  }

  /** Those of the open transaction stay. */
  take(): readonly KeyRange[] {
    this.#committedBytes = 0;
    return this.#committed.take();
  }
}
