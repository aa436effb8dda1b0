import { Reader, Writer } from '@flotilla/base';
import type { Proposal, Refusal } from '@flotilla/host';
import { moveEntry } from '@flotilla/kv';
import { type MoveEntry, type MoveStepReply, readMoveOutcome, StepFate, stampEntry } from '@flotilla/wire';

export interface StepProposalParts {
  readonly step: MoveEntry;
  readonly stamp: () => number;
  /** Whether the step is allowed on a nearly full disk. True unless it imports data. */
  readonly spares: boolean;
  /** Called once. A not-leader reply carries no leader hint. */
  readonly done: (reply: MoveStepReply) => void;
}

/** A proposal of one move step. */
export class StepProposal implements Proposal {
  readonly data: Uint8Array;
  readonly #parts: StepProposalParts;
  readonly #out = new Writer(64);

  constructor(parts: StepProposalParts) {
    this.#parts = parts;
    this.data = moveEntry(parts.step, 0);
  }

  spares(): boolean {
    return this.#parts.spares;
  }

  prepare(): void {
    stampEntry(this.data, this.#parts.stamp());
  }

  out(): Writer {
    return this.#out;
  }

  applied(): void {
    this.#parts.done({ fate: StepFate.answered, outcome: readMoveOutcome(new Reader(this.#out.take())) });
  }

  refused(refusal: Refusal): void {
    this.#parts.done(
      refusal.kind === 'overloaded'
        ? { fate: StepFate.overloaded, retryAfterMs: refusal.retryAfterMs }
        : { fate: StepFate.notLeader, leader: '' },
    );
  }

  lost(): void {
    this.#parts.done({ fate: StepFate.unknown });
  }
}
