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
/** Reads on threads are recorded together, so one rise of the block input confirms all slow reads for this long. */
const INPUT_MS = 20;
/** Preemption delays single reads. If this share of the recent reads is slow, the file system is the cause. */
const SLOW_SHARE_MIN = 0.25;
const SHARE_WINDOW_READS = 32;

/**
 * Judges from the durations of table reads whether they wait for the disk. A busy CPU also delays reads, so a slow read
 * counts only if the process has read from a block device. Some file systems do not report that, so it also counts if
 * many reads are slow.
 */
export class ReadLatency {
  /** The moving average of the wait per read. A read from the page cache counts as 0. */
  waitMs = 0;
  readonly #now: () => number;
  readonly #blockInput: () => number;
  #blocks: number;
  #inputAtMs = Number.NEGATIVE_INFINITY;
  #slowShare = 0;
  #waitedAtMs = 0;
  #isUncached = false;

  /** `blockInput` counts the blocks that the process has read from devices. */
  constructor(now: () => number, blockInput: () => number) {
    this.#blockInput = blockInput;
    this.#blocks = blockInput();
    this.#now = now;
  }

  record(ms: number, bytes: number): void {
    const isSlow = ms > CACHED_MS_MAX + bytes / COPIED_BYTES_PER_MS;
    this.#slowShare += ((isSlow ? 1 : 0) - this.#slowShare) / SHARE_WINDOW_READS;
    const hasWaited = isSlow && (this.#slowShare >= SLOW_SHARE_MIN || this.#hasRecentInput());
    if (hasWaited) this.#waitedAtMs = this.#now();
    this.waitMs += ((hasWaited ? Math.min(ms, COUNTED_MS_MAX) : 0) - this.waitMs) / WINDOW_READS;
    this.#isUncached = this.waitMs > (this.#isUncached ? CACHED_MS : UNCACHED_MS);
  }

  /** Called for each batch. The store's own caches may serve all of them, so after a quiet time a batch counts as a fast read. */
  isUncached(): boolean {
    if (this.#isUncached && this.#now() - this.#waitedAtMs > QUIET_MS) this.record(0, 0);
    return this.#isUncached;
  }

  #hasRecentInput(): boolean {
    const blocks = this.#blockInput();
    if (blocks !== this.#blocks) this.#inputAtMs = this.#now();
    this.#blocks = blocks;
    return this.#now() - this.#inputAtMs <= INPUT_MS;
  }
}
