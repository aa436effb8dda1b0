import type { GroupHeartbeat } from '@flotilla/wire';

/**
 * Bounds the age of a received heartbeat, which may have spent seconds in transit or in the socket of a
 * paused process. Clocks of different machines are never compared. Instead, the follower records when it
 * received a round and waits for a heartbeat that confirms its response. The leader sent that heartbeat, and
 * all later ones, after the recorded time.
 */
export class HeartbeatAge {
  /** The round whose response awaits confirmation, and when that round was received. */
  #awaited = { term: 0, round: 0, heardAt: Number.NEGATIVE_INFINITY };
  #sentAfter = Number.NEGATIVE_INFINITY;

  /** Returns the latest local time that certainly precedes the sending of this heartbeat. */
  sentAfter({ term, answered }: GroupHeartbeat, round: number, now: number): number {
    // Each leader counts its own rounds, and each term has one leader.
    const isNewTerm = term !== this.#awaited.term;
    if (!isNewTerm && answered < this.#awaited.round) return this.#sentAfter;
    this.#sentAfter = isNewTerm ? Number.NEGATIVE_INFINITY : this.#awaited.heardAt;
    this.#awaited = { term, round, heardAt: now };
    return this.#sentAfter;
  }
}

/**
 * The leader's side, for one follower. The follower assumes that a heartbeat's commit index covers everything
 * committed when it sent the response that the heartbeat confirms. That holds only if no other leader existed
 * until the response arrived.
 */
export class HeartbeatResponses {
  #newest = { round: 0, arrivedAt: Number.NEGATIVE_INFINITY };
  #confirmed = this.#newest;
  #isProven = true;

  arrived(round: number, now: number): void {
    this.#newest = { round, arrivedAt: now };
  }

  /**
   * Returns the round that the next heartbeat confirms (0 for none), and whether it may carry the commit
   * index.
   */
  next(unrivalledUntil: number): { readonly round: number; readonly isProven: boolean } {
    // Keeps an unproven round. Without a lease, the newest round would always be too recent to prove.
    if (this.#isProven || this.#newest.arrivedAt < unrivalledUntil) this.#confirmed = this.#newest;
    this.#isProven = this.#confirmed.arrivedAt < unrivalledUntil;
    return { round: this.#confirmed.round, isProven: this.#isProven };
  }
}
