import type { RaftNode } from '@flotilla/raft';
import type { HostTuning } from '../tuning.ts';

type Log = Pick<RaftNode, 'term' | 'commitIndex' | 'lastIndex'>;

/**
 * Remembers a leader's commit index from a quarter to half of an election timeout ago, to measure follower
 * lag in time. An entry count would mislead: under load a distant follower lacks thousands of entries but has
 * them one round trip later. Half a timeout leaves the other half for a leadership transfer to wait out the
 * lag.
 */
export class CommitHistory {
  readonly #raft: Log;
  readonly #ticksPerSample: number;
  #term = 0;
  #ticks = 0;
  #older = 0;
  #newer = 0;
  /** The last index of the log at the same two times. */
  #olderLast = 0;
  #newerLast = 0;

  constructor(raft: Log, { electionMs, heartbeatMs }: HostTuning) {
    this.#raft = raft;
    this.#ticksPerSample = Math.ceil(electionMs / heartbeatMs / 4);
  }

  /** Called at each leader tick. A quiesced leader needs none, because all members have the whole log. */
  tick(): void {
    const { term, commitIndex } = this.#raft;
    if (term === this.#term && ++this.#ticks < this.#ticksPerSample) return;
    this.#older = term === this.#term ? this.#newer : commitIndex;
    this.#newer = commitIndex;
    const { lastIndex } = this.#raft;
    this.#olderLast = term === this.#term ? this.#newerLast : lastIndex;
    this.#newerLast = lastIndex;
    this.#term = term;
    this.#ticks = 0;
  }

  /** Whether a member has the entries that were appended by then. Unlike `keepsUp`, this fails for one that blocks the commit. */
  hasOlderEntries(match: number): boolean {
    return this.#raft.term !== this.#term || match >= this.#olderLast;
  }

  /** Whether a follower at `match` is close enough to be promoted or to take over leadership. */
  keepsUp(match: number): boolean {
    const { term, commitIndex } = this.#raft;
    // Samples from an earlier term may be arbitrarily old.
    return match >= (term === this.#term ? this.#older : commitIndex);
  }
}
