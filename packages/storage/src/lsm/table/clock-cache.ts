export interface CacheEntry {
  readonly cost: number;
  /** The owner sets this on every hit. */
  isUsed: boolean;
  /** Called when the entry leaves the cache. */
  evict(): void;
}

/** Bounds the total cost of entries, which their owners look up themselves. Evicts by the CLOCK algorithm. */
export class ClockCache {
  #costMax: number;
  readonly #entries = new Set<CacheEntry>();
  /**
   * An iterator of a set follows later changes. Until it advances, it keeps the set's former contents in memory, so it
   * exists only while evictions keep it moving.
   */
  #hand: Iterator<CacheEntry, undefined> | undefined;
  #cost = 0;

  constructor(costMax: number) {
    this.#costMax = costMax;
  }

  get cost(): number {
    return this.#cost;
  }

  get isFull(): boolean {
    return this.#cost >= this.#costMax;
  }

  /**
   * Adds an entry, and evicts others to make room. The entry stays at least until the next call, even if it exceeds
   * the limit by itself.
   */
  add(entry: CacheEntry): void {
    this.#shrinkTo(this.#costMax - entry.cost);
    this.#entries.add(entry);
    this.#cost += entry.cost;
  }

  limit(costMax: number): void {
    this.#costMax = costMax;
    this.#shrinkTo(costMax);
  }

  remove(entry: CacheEntry): void {
    this.#hand = undefined;
    this.#evict(entry);
  }

  #shrinkTo(cost: number): void {
    while (this.#cost > cost && this.#entries.size > 0) {
      this.#hand ??= this.#entries.values();
      const candidate = this.#hand.next().value;
      if (candidate === undefined) this.#hand = undefined;
      else if (candidate.isUsed) candidate.isUsed = false;
      else this.#evict(candidate);
    }
  }

  #evict(entry: CacheEntry): void {
    if (!this.#entries.delete(entry)) return;
    this.#cost -= entry.cost;
    entry.evict();
  }
}
