import { Fifo } from '@flotilla/base';
import type { Failpoints } from '@flotilla/ports';
import type { RaftNode } from '@flotilla/raft';
import type { Proposal, Refusal } from './state-machine.ts';

/** A proposal that is in the log and waits to be applied. */
interface Pending {
  readonly index: number;
  readonly term: number;
  readonly proposal: Proposal;
}

/** Maps the Raft core's rejection reasons to backpressure causes. */
const shortageOf = { overloaded: 'group-uncommitted', transferring: 'leader-transfer' } as const;

interface Dependencies {
  readonly failpoints: Failpoints;
  readonly gid: number;
  readonly raft: RaftNode;
  /** Bytes proposed but not applied, shared by all groups of the store. */
  readonly budget: { bytes: number };
}

/** Tracks a replica's proposals from admission until they are applied, rejected or lost. */
export class ProposalQueue {
  readonly #deps: Dependencies;
  readonly #pending: Fifo<Pending> = new Fifo();
  /** Proposals not yet passed to the Raft core. */
  readonly waiting: Proposal[] = [];
  /** Includes the held proposals. */
  waitingBytes = 0;
  /** Set during a hold: the proposals that arrived since it began. */
  #held: Proposal[] | undefined;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Adds a proposal to the next batch. Its bytes count against the budget until its outcome is known. */
  enqueue(proposal: Proposal): void {
    (this.#held ?? this.waiting).push(proposal);
    this.waitingBytes += proposal.data.length;
    this.#deps.budget.bytes += proposal.data.length;
  }

  /** Keeps later proposals out of the log until `release`, or until leadership ends. */
  hold(): void {
    this.#held ??= [];
  }

  /** Ends a hold. Returns whether it had delayed any proposal. */
  release(): boolean {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const proposal of held) this.waiting.push(proposal);
    return held.length > 0;
  }

  /** Appends the waiting proposals to the log. The replica must be a serving leader. */
  proposeWaiting(): void {
    if (this.waiting.length === 0) return;
    const batch = this.waiting.splice(0, this.#deps.failpoints.take('propose-one') ? 1 : this.waiting.length);
    let bytes = 0;
    for (const { data } of batch) bytes += data.length;
    this.waitingBytes -= bytes;
    const outcome = this.#propose(batch, bytes);
    if (!outcome.accepted) {
      this.#deps.budget.bytes -= bytes;
      const { reason } = outcome;
      const what = `group ${this.#deps.gid} is ${reason}`;
      const refusal: Refusal =
        reason === 'overloaded' || reason === 'transferring'
          ? { kind: 'overloaded', shortage: shortageOf[reason], retryAfterMs: 50, what }
          : { kind: 'not-leader' };
      for (const proposal of batch) proposal.refused(refusal);
      return;
    }
    const first = outcome.index - batch.length + 1;
    batch.forEach((proposal, at) => {
      this.#pending.push({ index: first + at, term: outcome.term, proposal });
    });
  }

  #propose(batch: readonly Proposal[], bytes: number): ReturnType<RaftNode['propose']> {
    try {
      for (const proposal of batch) proposal.prepare();
      return this.#deps.raft.propose(batch.map((proposal) => proposal.data));
    } catch (cause) {
      // The core hit corruption while reading for a follower. The batch is in neither queue, so it must be
      // failed here.
      this.#deps.budget.bytes -= bytes;
      for (const proposal of batch) proposal.lost();
      throw cause;
    }
  }

  refuseWaiting(): void {
    if (this.#held !== undefined) this.release();
    if (this.waiting.length === 0) return;
    this.#deps.budget.bytes -= this.waitingBytes;
    this.waitingBytes = 0;
    for (const proposal of this.waiting.splice(0)) proposal.refused({ kind: 'not-leader' });
  }

  /** Reports an unknown outcome for all appended proposals: the next leader may still commit them. */
  losePending(): void {
    for (const pending of this.#pending.takeAll()) {
      this.#deps.budget.bytes -= pending.proposal.data.length;
      pending.proposal.lost();
    }
  }

  /** Returns the proposal that became this entry, if any. Proposals whose entries were overwritten are lost. */
  takePending(index: number, term: number): Proposal | undefined {
    for (let head = this.#pending.peek(); head !== undefined; head = this.#pending.peek()) {
      if (head.index > index) return undefined;
      this.#pending.shift();
      this.#deps.budget.bytes -= head.proposal.data.length;
      if (head.index === index && head.term === term) return head.proposal;
      head.proposal.lost();
    }
    return undefined;
  }
}
