/** A read from the page cache takes less than this, plus the time of its copy. */
const CACHED_MS_MAX = 0.04;
const COPIED_BYTES_PER_MS = 500_000;
/** So that one read during which the thread was preempted does not count for hundreds. */
const COUNTED_MS_MAX = 1;
const WINDOW_READS = 256;
/** A prefetch costs about as much as the first of these mean waits. The second ends prefetching. */
const UNCACHED_MS = 0.015;
const CACHED_MS = 0.005;
const QUIET_MS = 5_000;

/** Judges from the durations of table reads whether they wait for the disk. */
export class ReadLatency {
  /** The moving average of the wait per read. A read from the page cache counts as 0. */
  waitMs = 0;
  readonly #now: () => number;
  #waitedAtMs = 0;
  #isUncached = false;

  constructor(now: () => number) {
    this.#now = now;
  }

  record(ms: number, bytes: number): void {
    const hasWaited = ms > CACHED_MS_MAX + bytes / COPIED_BYTES_PER_MS;
    if (hasWaited) this.#waitedAtMs = this.#now();
    this.waitMs += ((hasWaited ? Math.min(ms, COUNTED_MS_MAX) : 0) - this.waitMs) / WINDOW_READS;
    this.#isUncached = this.waitMs > (this.#isUncached ? CACHED_MS : UNCACHED_MS);
  }

  /** Called for each batch. The store's own caches may serve all of them, so after a quiet time a batch counts as a fast read. */
  isUncached(): boolean {
    if (this.#isUncached && this.#now() - this.#waitedAtMs > QUIET_MS) this.record(0, 0);
    return this.#isUncached;
  }
}
