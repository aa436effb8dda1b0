import type { RaftNode } from '@flotilla/raft';

/** A write is slow if it takes this many times as long as the quorum. Waiting for the previous commit alone can double it. */
const SLOW_RATIO = 4;
/** Smaller differences are not worth a leadership transfer. */
const SLOW_MARGIN_MS = 10;

type Log = Pick<RaftNode, 'term' | 'lastIndex' | 'commitIndex' | 'stableIndex'>;

interface Sample {
  readonly index: number;
  readonly appendedAt: number;
  quorumMs: number | undefined;
}

/**
 * Compares a leader's log writes with those of its followers, one entry at a time. An entry commits before the
 * leader's write only if the others form a faster quorum, and only then does a leadership transfer help.
 */
export class WriteLag {
  #term = 0;
  #lastIndex = 0;
  #sample: Sample | undefined;
  /** The result of the last sample that ended since the previous tick. */
  #wasSlow: boolean | undefined;
  #slowTicks = 0;

  /** Called whenever the leader's indexes may have changed. */
  observe(log: Log, now: () => number): void {
    this.#enterTerm(log.term);
    const isAppended = log.lastIndex !== this.#lastIndex;
    this.#lastIndex = log.lastIndex;
    const sample = this.#sample;
    if (sample !== undefined) {
      if (log.stableIndex < sample.index) {
        if (log.commitIndex >= sample.index) sample.quorumMs ??= now() - sample.appendedAt;
        return;
      }
      this.#wasSlow = sample.quorumMs !== undefined && isSlow(sample, now());
    }
    this.#sample = isAppended ? { index: log.lastIndex, appendedAt: now(), quorumMs: undefined } : undefined;
  }

  /**
   * Returns true if a write is slow, and the ticks with a slow write exceed those with a fast one by `ticksMax`. A paused
   * process has no ticks, so a pause counts once.
   */
  tick(term: number, now: number, ticksMax: number): boolean {
    this.#enterTerm(term);
    const wasSlow = (this.#sample !== undefined && isSlow(this.#sample, now)) || this.#wasSlow;
    this.#wasSlow = undefined;
    if (wasSlow === undefined) return false;
    this.#slowTicks = wasSlow ? Math.min(this.#slowTicks + 1, ticksMax) : Math.max(this.#slowTicks - 1, 0);
    return this.#slowTicks === ticksMax;
  }

  #enterTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#sample = undefined;
    this.#wasSlow = undefined;
    this.#slowTicks = 0;
  }
}

function isSlow({ appendedAt, quorumMs }: Sample, now: number): boolean {
  return quorumMs !== undefined && now - appendedAt > SLOW_RATIO * quorumMs + SLOW_MARGIN_MS;
}
