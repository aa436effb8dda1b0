export interface Contestant {
  readonly isExclusive: boolean;
  readonly startedAtMs: number;
}

/** The transactions that hold or await a ticket for one key. The oldest is next, and consecutive readers hold theirs together. */
export class KeyQueue<T extends Contestant> {
  readonly holders: Set<T> = new Set();
  #waiters: T[] = [];

  get waiters(): readonly T[] {
    return this.#waiters;
  }

  get isEmpty(): boolean {
    return this.holders.size + this.#waiters.length === 0;
  }

  add(waiter: T): void {
    let low = 0;
    let high = this.#waiters.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#waiters[middle] as T).startedAtMs <= waiter.startedAtMs) low = middle + 1;
      else high = middle;
    }
    this.#waiters.splice(low, 0, waiter);
  }

  remove(leaving: readonly T[]): void {
    this.#removeWaiters(leaving.filter((each) => !this.holders.delete(each)));
  }

  /** Returns the waiters that become holders now. Skipped ones keep their places. */
  advance(isSkipped: (waiter: T) => boolean): T[] {
    let [holder] = this.holders;
    const granted: T[] = [];
    for (const waiter of this.#waiters) {
      if (holder !== undefined && (holder.isExclusive || waiter.isExclusive)) break;
      if (isSkipped(waiter)) continue;
      this.holders.add(waiter);
      holder = waiter;
      granted.push(waiter);
    }
    this.#removeWaiters(granted);
    return granted;
  }

  /**
   * Removes waiters. A single one that is granted or times out is near the front, so finding it does not visit the
   * others.
   */
  #removeWaiters(leaving: readonly T[]): void {
    if (leaving.length === 1) {
      this.#waiters.splice(this.#waiters.indexOf(leaving[0] as T), 1);
    } else if (leaving.length > 1) {
      const gone = new Set(leaving);
      this.#waiters = this.#waiters.filter((waiter) => !gone.has(waiter));
    }
  }
}
