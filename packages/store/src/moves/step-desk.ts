import { DecodeError, type GroupName, type StoreId, sameGroup } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { Lane, type PeerLinks, type RareBranches } from '@flotilla/ports';
import {
  decodeMoveStepAsk,
  encodeMoveStepReply,
  FrameKind,
  type MoveEntry,
  MoveStep,
  type MoveStepReply,
  StepFate,
} from '@flotilla/wire';
import { StepProposal } from './step-proposal.ts';

/** Maximum number of unsettled proposals. A driver has one step in flight per move. */
const OPEN_MAX = 1_024;
const RETRY_MS = 50;

/** Steps that may be requested from outside the group. Only the group's own leader initiates the others. */
const takenSteps: ReadonlySet<MoveStep> = new Set([
  MoveStep.beginExport,
  MoveStep.trimExport,
  MoveStep.freeze,
  MoveStep.cancel,
  MoveStep.abort,
]);

export interface StepDeskOptions {
  readonly host: Host;
  readonly links: PeerLinks;
  readonly stampFor: (replica: Replica) => number;
  readonly rare?: RareBranches | undefined;
}

/** Proposes steps to a local group on behalf of another group's driver or the controller's leader. */
export class StepDesk {
  readonly #options: StepDeskOptions;
  #open = 0;

  constructor(options: StepDeskOptions) {
    this.#options = options;
  }

  get open(): number {
    return this.#open;
  }

  onFrame(from: StoreId, body: Uint8Array): void {
    const ask = decodeMoveStepAsk(body);
    this.take(ask.group, ask.step, (reply) => {
      const frame = encodeMoveStepReply(ask.id, reply);
      this.#options.links.send(from, Lane.consensus, FrameKind.moveStepReply, frame, 'normal');
    });
  }

  take(group: GroupName, step: MoveEntry, answer: (reply: MoveStepReply) => void): void {
    if (!takenSteps.has(step.step)) {
      throw new DecodeError(`move step ${step.step} cannot be requested by another store`, {
        step: step.step,
      });
    }
    const { host, stampFor } = this.#options;
    const replica = host.replica(group.gid);
    const isHere = replica !== undefined && sameGroup(replica.group, group);
    if (!isHere || replica.broken !== undefined || !(replica.machine instanceof DataGroup)) {
      answer({ fate: StepFate.notLeader, leader: '' });
    } else if (!replica.isLeader) {
      answer({ fate: StepFate.notLeader, leader: replica.leaderStore() ?? '' });
    } else if (this.#open >= OPEN_MAX || this.#options.rare?.take('step-refused') === true) {
      answer({ fate: StepFate.overloaded, retryAfterMs: RETRY_MS });
    } else {
      this.#open++;
      const done = (reply: MoveStepReply): void => {
        this.#open--;
        answer(reply);
      };
      // These steps free space or decide ownership, so a full disk must not block them.
      host.propose(replica, new StepProposal({ step, stamp: () => stampFor(replica), spares: true, done }));
    }
  }
}
