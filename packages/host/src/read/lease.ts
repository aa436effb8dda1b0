import type { RaftId } from '@flotilla/base';

/**
 * The two sides of the leader lease (docs/internals/consensus.md#leases). A follower promises not to vote or campaign for a
 * fixed time. The leader measures a quorum's promises on its own clock, starting before it sent the
 * heartbeat.
 */

/** The follower's side. All times are on the local monotonic clock. */
export class VotePromise {
  /**
   * Until then the replica rejects every candidate, because a promise from before a restart may still hold.
   */
  readonly #holdBackUntil: number;
  #until: number = Number.NEGATIVE_INFINITY;
  #to: RaftId | undefined;

  constructor(holdBackUntil: number) {
    this.#holdBackUntil = holdBackUntil;
  }

  /** Replaces the previous promise, but never shortens it. */
  give(leader: RaftId, until: number): void {
    if (until < this.#until) return;
    this.#to = leader;
    this.#until = until;
  }

  /** When this replica may campaign again, unless the promise is renewed. */
  get until(): number {
    return Math.max(this.#until, this.#holdBackUntil);
  }

  holds(now: number): boolean {
    return now < this.until;
  }

  /**
   * Returns how long a vote for `candidate` is forbidden, or 0. The promised leader is exempt, except just
   * after a restart, when a forgotten promise to another leader may still hold.
   */
  remaining(candidate: RaftId, now: number): number {
    const until = candidate === this.#to ? this.#holdBackUntil : this.until;
    return Math.max(0, until - now);
  }
}

/** The leader's side, for one term. */
export class LeaderLease {
  readonly #acknowledged = new Map<RaftId, number>();
  #term = 0;
  #forfeited = false;

  /** Starts a new leadership, without any lease. */
  begin(term: number): void {
    this.#term = term;
    this.#acknowledged.clear();
    this.#forfeited = false;
  }

  /**
   * Called before TimeoutNow is sent. Disables the lease for the rest of the term, even if the transfer
   * fails.
   */
  forfeit(): void {
    this.#forfeited = true;
  }

  /**
   * Records a follower's response. `stamp` was read before the heartbeat frame of the echoed round was built.
   */
  answered(from: RaftId, term: number, stamp: number): void {
    if (term !== this.#term) return;
    if (stamp > (this.#acknowledged.get(from) ?? Number.NEGATIVE_INFINITY))
      this.#acknowledged.set(from, stamp);
  }

  /**
   * Timestamp of the newest round promised by a quorum of every voter set; -Infinity once the lease is
   * forfeited.
   */
  quorumStamp(self: RaftId, now: number, voterSets: readonly (readonly RaftId[])[]): number {
    return this.#forfeited ? Number.NEGATIVE_INFINITY : this.heardStamp(self, now, voterSets);
  }

  /**
   * Timestamp of the newest round acknowledged by a quorum. No other leader existed then, but this alone is
   * no lease.
   */
  heardStamp(self: RaftId, now: number, voterSets: readonly (readonly RaftId[])[]): number {
    let oldest = now;
    for (const voters of voterSets) {
      if (voters.length === 0) continue;
      // Every batch of reads calls this, and counting is cheaper than sorting a few stamps.
      let newest = Number.NEGATIVE_INFINITY;
      for (const voter of voters) {
        const stamp = this.#stampOf(voter, self, now);
        let count = 0;
        for (const other of voters) if (this.#stampOf(other, self, now) >= stamp) count++;
        if (count > voters.length >> 1) newest = Math.max(newest, stamp);
      }
      oldest = Math.min(oldest, newest);
    }
    return oldest;
  }

  #stampOf(voter: RaftId, self: RaftId, now: number): number {
    return voter === self ? now : (this.#acknowledged.get(voter) ?? Number.NEGATIVE_INFINITY);
  }
}

/**
 * Exceeds the rounds that a store can open during one lease. A forgotten round grants no lease, so reads
 * would open more.
 */
const ROUNDS_KEPT = 8_192;

/** Numbers the heartbeat rounds of a store, and records a timestamp for each before its frames are built. */
export class Rounds {
  readonly #timestamps = new Float64Array(ROUNDS_KEPT);
  #last = 0;

  /** Opens a round and returns its number. */
  open(now: number): number {
    this.#last++;
    this.#timestamps[this.#last % ROUNDS_KEPT] = now;
    return this.#last;
  }

  /** Returns when a round was opened. Undefined for a round that was never opened or has been overwritten. */
  timestampOf(round: number): number | undefined {
    if (round <= 0 || round > this.#last || round <= this.#last - ROUNDS_KEPT) return undefined;
    return this.#timestamps[round % ROUNDS_KEPT];
  }
}
