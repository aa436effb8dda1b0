/** What the bound is derived from. */
interface ReplicaProgress {
  readonly applied: { readonly index: number };
  readonly raft: { readonly commitIndex: number };
  readonly isServing: boolean;
  heardStamp(now: number): number;
}

/** Bounds the age of a replica's applied state, using only the local clock. */
export class Staleness {
  readonly #replica: ReplicaProgress;
  /** The commit index at a known time. Once that index is applied, the state is at least as fresh as that time. */
  #leaderCommit = { index: 0, at: Number.NEGATIVE_INFINITY };
  #freshAt: number = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaProgress) {
    this.#replica = replica;
  }

  boundMs(now: number): number {
    this.noteOwnCommit(now);
    this.#advance();
    return Math.max(0, now - this.#freshAt);
  }

  noteLeaderCommit(index: number, at: number): void {
    this.#advance();
    // An unreached sample is kept. Otherwise a lagging replica would never reach any.
    if (this.#leaderCommit.index <= this.#replica.applied.index) this.#leaderCommit = { index, at };
    this.#advance();
  }

  /**
   * Notes the leader's own commit index. A leader can be stale too: its followers may commit and serve entries that
   * its own disk still lacks.
   */
  noteOwnCommit(now: number): void {
    const replica = this.#replica;
    if (replica.isServing) this.noteLeaderCommit(replica.raft.commitIndex, replica.heardStamp(now));
  }

  #advance(): void {
    if (this.#leaderCommit.index > this.#replica.applied.index) return;
    this.#freshAt = Math.max(this.#freshAt, this.#leaderCommit.at);
  }
}
