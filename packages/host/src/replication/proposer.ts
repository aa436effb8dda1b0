import type { RareBranches } from '@flotilla/ports';
import { refusalOf } from '../admission.ts';
import type { Applier } from '../applier.ts';
import type { DiskRoom } from '../disk-room.ts';
import type { TurnScheduler } from '../loop/scheduler.ts';
import type { Proposal } from '../machine.ts';
import type { Replica } from '../replica.ts';
import type { ReplicaShelf } from '../shelf.ts';
import type { HostTuning } from '../tuning.ts';
import type { GroupWaker } from './waker.ts';

interface Dependencies {
  readonly scheduler: TurnScheduler;
  readonly registry: ReplicaShelf;
  readonly applier: Applier;
  readonly space: DiskRoom;
  readonly waker: GroupWaker;
  readonly tuning: HostTuning;
  readonly rare: RareBranches;
}

/** Admits proposals to the queue of their replica, or rejects them under backpressure. */
export class Proposer {
  readonly #deps: Dependencies;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  propose(replica: Replica, proposal: Proposal): void {
    const { scheduler, registry, applier, space, waker, tuning, rare } = this.#deps;
    const refusal = refusalOf(replica, proposal, {
      room: space,
      budgetBytes: registry.budget.bytes,
      isApplyBehind: applier.isBehind(replica),
      tuning,
      rare,
    });
    if (refusal !== undefined) {
      waker.wake(replica);
      proposal.refused(refusal);
      return;
    }
    replica.quiet.end();
    replica.proposals.enqueue(proposal);
    scheduler.schedule(replica);
  }
}
