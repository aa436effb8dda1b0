import { DecodeError, type GroupName, type StoreId, sameGroup } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { type Failpoints, Lane, type PeerLinks } from '@flotilla/ports';
import {
  decodeMoveStepRequest,
  encodeMoveStepReply,
  FrameKind,
  type MoveEntry,
  MoveStep,
  type MoveStepReply,
  MoveStepStatus,
} from '@flotilla/wire';
import { StepProposal } from './step-proposal.ts';

/** Maximum number of unsettled proposals. A driver has one step in flight per move. */
const OPEN_MAX = 1_024;
const RETRY_MS = 50;

/** Steps that may be requested from outside the group. Only the group's own leader initiates the others. */
const remoteSteps: ReadonlySet<MoveStep> = new Set([
  MoveStep.beginExport,
  MoveStep.trimExport,
  MoveStep.freeze,
  MoveStep.cancel,
  MoveStep.abort,
]);

export interface StepHandlerOptions {
  readonly host: Host;
  readonly links: PeerLinks;
  readonly stampFor: (replica: Replica) => number;
  readonly rare?: Failpoints | undefined;
}

/** Proposes steps to a local group on behalf of another group's driver or the controller's leader. */
export class StepHandler {
  readonly #options: StepHandlerOptions;
  #open = 0;

  constructor(options: StepHandlerOptions) {
    this.#options = options;
  }

  get open(): number {
    return this.#open;
  }

  onFrame(from: StoreId, body: Uint8Array): void {
    const ask = decodeMoveStepRequest(body);
    this.handle(ask.group, ask.step, (reply) => {
      const frame = encodeMoveStepReply(ask.id, reply);
      this.#options.links.send(from, Lane.consensus, FrameKind.moveStepReply, frame, 'normal');
    });
  }

  handle(group: GroupName, step: MoveEntry, respond: (reply: MoveStepReply) => void): void {
    if (!remoteSteps.has(step.step)) {
      throw new DecodeError(`move step ${step.step} cannot be requested by another store`, {
        step: step.step,
      });
    }
    const { host, stampFor } = this.#options;
    const replica = host.replica(group.gid);
    const isHere = replica !== undefined && sameGroup(replica.group, group);
    if (!isHere || replica.broken !== undefined || !(replica.machine instanceof DataGroup)) {
      respond({ fate: MoveStepStatus.notLeader, leader: '' });
    } else if (!replica.isLeader) {
      respond({ fate: MoveStepStatus.notLeader, leader: replica.leaderStore() ?? '' });
    } else if (this.#open >= OPEN_MAX || this.#options.rare?.take('step-refused') === true) {
      respond({ fate: MoveStepStatus.overloaded, retryAfterMs: RETRY_MS });
    } else {
      this.#open++;
      const done = (reply: MoveStepReply): void => {
        this.#open--;
        respond(reply);
      };
      // These steps free space or decide ownership, so a full disk must not block them.
      host.propose(replica, new StepProposal({ step, stamp: () => stampFor(replica), spares: true, done }));
    }
  }
}
