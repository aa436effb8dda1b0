import type { RaftNode } from '@flotilla/raft';
import type { HostTuning } from './tuning.ts';

/**
 * Where the commit index of a leader stood a short while ago: between a quarter and half of an election timeout. Members
 * are judged by that, since a number of entries says nothing: a distant one lacks thousands of them under load, and has
 * them a round trip later. Half a timeout leaves the other half to a hand-over that has to wait for as much.
 */
export class CommitTrail {
  readonly #raft: Pick<RaftNode, 'term' | 'commitIndex'>;
  readonly #ticksPerMark: number;
  #term = 0;
  #ticks = 0;
  #older = 0;
  #newer = 0;

  constructor(raft: Pick<RaftNode, 'term' | 'commitIndex'>, { electionMs, heartbeatMs }: HostTuning) {
    this.#raft = raft;
    this.#ticksPerMark = Math.ceil(electionMs / heartbeatMs / 4);
  }

  /** At each tick of a leader. One that has quiesced needs none: all members have all there is. */
  tick(): void {
    const { term, commitIndex } = this.#raft;
    if (term === this.#term && ++this.#ticks < this.#ticksPerMark) return;
    this.#older = term === this.#term ? this.#newer : commitIndex;
    this.#newer = commitIndex;
    this.#term = term;
    this.#ticks = 0;
  }

  /** Who has the log up to `match` is only a moment behind: it may get a vote and take a leadership over. */
  keepsUp(match: number): boolean {
    const { term, commitIndex } = this.#raft;
    // The marks of an earlier leadership may be of any age.
    return match >= (term === this.#term ? this.#older : commitIndex);
  }
}
