import type { Beat } from '@flotilla/wire';

/**
 * How old a heartbeat may be that a follower reads now. It may have waited for seconds: on its way, or in the socket of a
 * process that was paused. Clocks of two machines are never compared, so the follower remembers when it heard one round,
 * and waits for a beat that says that its answer to that has arrived. Whatever took how long: the leader sent this beat,
 * and all that follow it, after that moment.
 */
export class BeatAge {
  /** The round whose answer is to arrive, and when it was heard. */
  #awaited = { term: 0, round: 0, heardAt: Number.NEGATIVE_INFINITY };
  #sentAfter = Number.NEGATIVE_INFINITY;

  /** The newest moment, by the clock that `now` was read from, after which this beat was certainly sent. */
  sentAfter({ term, answered }: Beat, round: number, now: number): number {
    // Each leader counts its own rounds, and each term has one leader.
    const isNewTerm = term !== this.#awaited.term;
    if (!isNewTerm && answered < this.#awaited.round) return this.#sentAfter;
    this.#sentAfter = isNewTerm ? Number.NEGATIVE_INFINITY : this.#awaited.heardAt;
    this.#awaited = { term, round, heardAt: now };
    return this.#sentAfter;
  }
}

/**
 * The leader's side, for one follower. That one takes the commit index of a beat for all that was committed as it gave the
 * answer that the beat names. This is true only if nobody else led until that answer had arrived.
 */
export class BeatAnswers {
  #newest = { round: 0, arrivedAt: Number.NEGATIVE_INFINITY };
  #named = this.#newest;
  #isProven = true;

  arrived(round: number, now: number): void {
    this.#newest = { round, arrivedAt: now };
  }

  /** The round that the next beat names, 0 for none, and whether that beat may tell the commit index. */
  next(unrivalledUntil: number): { readonly round: number; readonly isProven: boolean } {
    // One that is not proven yet stays: without a lease the newest is too new each time.
    if (this.#isProven || this.#newest.arrivedAt < unrivalledUntil) this.#named = this.#newest;
    this.#isProven = this.#named.arrivedAt < unrivalledUntil;
    return { round: this.#named.round, isProven: this.#isProven };
  }
}
