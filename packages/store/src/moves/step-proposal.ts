import { Reader } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { moveEntry } from '@flotilla/kv';
import { type MoveEntry, type MoveStepReply, MoveStepStatus, readMoveOutcome } from '@flotilla/wire';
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
  done: (reply: MoveStepReply) => void,
  options?: ProposalOptions,
): void {
  propose(context, replica, moveEntry(step, 0), (outcome) => done(stepReplyOf(outcome)), options);
}

export function stepReplyOf(outcome: ProposalOutcome): MoveStepReply {
  switch (outcome.kind) {
    case 'applied':
      return { fate: MoveStepStatus.answered, outcome: readMoveOutcome(new Reader(outcome.results)) };
    case 'overloaded':
      return { fate: MoveStepStatus.overloaded, retryAfterMs: outcome.retryAfterMs };
    case 'not-leader':
      return { fate: MoveStepStatus.notLeader, leader: '' };
    case 'lost':
      return { fate: MoveStepStatus.unknown };
  }
}
