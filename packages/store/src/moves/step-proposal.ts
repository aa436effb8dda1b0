import { Reader } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { moveEntry } from '@flotilla/kv';
import { type MoveEntry, type MoveStepResult, MoveStepStatus, readMoveOutcome } from '@flotilla/wire';
import {
  type ProposalContext,
  type ProposalOptions,
  type ProposalOutcome,
  propose,
} from '../calls/propose.ts';

/** Proposes a move step to a local group. A not-leader reply carries no leader hint. */
export function proposeStep(
  context: ProposalContext,
  replica: Replica,
  step: MoveEntry,
  done: (reply: MoveStepResult) => void,
  options?: ProposalOptions,
): void {
  propose(context, replica, moveEntry(step, 0), (outcome) => done(stepReplyOf(outcome)), options);
}

export function stepReplyOf(outcome: ProposalOutcome): MoveStepResult {
  switch (outcome.kind) {
    case 'applied':
      return { status: MoveStepStatus.answered, outcome: readMoveOutcome(new Reader(outcome.results)) };
    case 'overloaded':
      return { status: MoveStepStatus.overloaded, retryAfterMs: outcome.retryAfterMs };
    case 'not-leader':
      return { status: MoveStepStatus.notLeader, leader: '' };
    case 'lost':
      return { status: MoveStepStatus.unknown };
  }
}
