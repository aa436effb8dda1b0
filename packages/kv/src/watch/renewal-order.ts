interface Renewed {
  readonly renewedRevision: number;
}

/** Feeds by the revision of their last renewal, in ascending order. A `Map` would take three to five times the memory. */
export class RenewalOrder<T extends Renewed> {
  /** A removed feed leaves its revision, so that a binary search remains possible. */
  #slots: (T | number)[] = [];
  /** The first slot that holds a feed. */
  #first = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get oldest(): T | undefined {
    return this.#slots[this.#first] as T | undefined;
  }

  get(revision: number): T | undefined {
    const slot = this.#slots[this.#find(revision)];
    return typeof slot === 'object' && slot.renewedRevision === revision ? slot : undefined;
  }

  /** Adds a feed, which must have the latest renewal. Its revision must not change until it is deleted. */
  add(feed: T): void {
    this.#slots.push(feed);
    this.#size++;
  }

  delete(feed: T): void {
    const at = this.#find(feed.renewedRevision);
    if (this.#slots[at] !== feed) return;
    this.#slots[at] = feed.renewedRevision;
    while (typeof this.#slots[this.#first] === 'number') this.#first++;
    if (--this.#size >= 0.75 * this.#slots.length) return;
    this.#slots = this.#slots.filter((slot) => typeof slot === 'object');
    this.#first = 0;
  }

  *[Symbol.iterator](): Generator<T> {
    for (const slot of this.#slots) if (typeof slot === 'object') yield slot;
  }

  /** Returns the first slot whose revision is not lower. */
  #find(revision: number): number {
    let [low, high] = [this.#first, this.#slots.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const slot = this.#slots[middle] as T | number;
      if ((typeof slot === 'number' ? slot : slot.renewedRevision) < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
