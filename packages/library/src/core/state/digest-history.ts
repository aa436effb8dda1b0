const CAPACITY = 131_072;

/** The low halves of the running digest after the most recent commands. */
export class DigestHistory {
  readonly #digests = new Uint32Array(CAPACITY);
  firstIndex: number;
  lastIndex: number;

  constructor(index: number, digest: number) {
    this.firstIndex = index;
    this.lastIndex = index - 1;
    this.push(digest);
  }

  push(digest: number): void {
    this.#digests[++this.lastIndex % CAPACITY] = digest;
    this.firstIndex = Math.max(this.firstIndex, this.lastIndex - CAPACITY + 1);
  }

  /** The index must be from `firstIndex` to `lastIndex`. */
  at(index: number): number {
    return this.#digests[index % CAPACITY] as number;
  }
}
