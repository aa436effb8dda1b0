export interface Contestant {
  readonly isExclusive: boolean;
  readonly startedAtMs: number;
}

/** The transactions that hold or await the turn on one key. The oldest is next, and consecutive readers share a turn. */
export class TurnQueue<T extends Contestant> {
  readonly holders: Set<T> = new Set();
  #waiters: T[] = [];

  get waiters(): readonly T[] {
    return this.#waiters;
  }

  get isEmpty(): boolean {
    return this.holders.size + this.#waiters.length === 0;
  }

  add(waiter: T): void {
    const olderAt = this.#waiters.findLastIndex(({ startedAtMs }) => startedAtMs <= waiter.startedAtMs);
    this.#waiters.splice(olderAt + 1, 0, waiter);
  }

  remove(leaving: ReadonlySet<T>): void {
    let hasWaiter = false;
    for (const each of leaving) hasWaiter = !this.holders.delete(each) || hasWaiter;
    if (hasWaiter) this.#waiters = this.#waiters.filter((waiter) => !leaving.has(waiter));
  }

  /** Returns the waiters that become holders now. */
  advance(): T[] {
    let [holder] = this.holders;
    let count = 0;
    for (const waiter of this.#waiters) {
      if (holder !== undefined && (holder.isExclusive || waiter.isExclusive)) break;
      this.holders.add(waiter);
      holder = waiter;
      count++;
    }
    return this.#waiters.splice(0, count);
  }
}
