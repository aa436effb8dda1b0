import { Reader, Writer } from '@flotilla/base';
import type { Proposal, Refusal } from '@flotilla/host';
import { moveEntry } from '@flotilla/kv';
import {
  type MoveEntry,
  type MoveStepReply,
  MoveStepStatus,
  readMoveOutcome,
  stampEntry,
} from '@flotilla/wire';

export interface StepProposalOptions {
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
  readonly #options: StepProposalOptions;
  readonly #out = new Writer(64);

  constructor(options: StepProposalOptions) {
    this.#options = options;
    this.data = moveEntry(options.step, 0);
  }

  spares(): boolean {
    return this.#options.spares;
  }

  prepare(): void {
    stampEntry(this.data, this.#options.stamp());
  }

  out(): Writer {
    return this.#out;
  }

  applied(): void {
    this.#options.done({
      fate: MoveStepStatus.answered,
      outcome: readMoveOutcome(new Reader(this.#out.take())),
    });
  }

  refused(refusal: Refusal): void {
    this.#options.done(
      refusal.kind === 'overloaded'
        ? { fate: MoveStepStatus.overloaded, retryAfterMs: refusal.retryAfterMs }
        : { fate: MoveStepStatus.notLeader, leader: '' },
    );
  }

  lost(): void {
    this.#options.done({ fate: MoveStepStatus.unknown });
  }
}
