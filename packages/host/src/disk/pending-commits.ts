/** Tracks commits outside the loop, such as the creation of a replica. An idle store has no others that would reveal a hung disk. */
export class PendingCommits {
  /** When the last one completed, or the first one started. Undefined if none is pending. */
  since: number | undefined;
  readonly #now: () => number;
  #count = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns the callback to pass to `commit`. */
  track<Args extends unknown[]>(done: (...args: Args) => void): (...args: Args) => void {
    if (this.#count++ === 0) this.since = this.#now();
    return (...args) => {
      this.since = --this.#count === 0 ? undefined : this.#now();
      done(...args);
    };
  }
}

export interface OtherCommits {
  readonly log: PendingCommits;
  readonly state: PendingCommits;
}
