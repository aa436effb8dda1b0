import type { Failpoints } from '@flotilla/ports';
import type { FreeSpace } from '../disk/free-space.ts';
import type { Applier } from '../loop/applier.ts';
import type { TurnScheduler } from '../loop/scheduler.ts';
import type { ReplicaRegistry } from '../replica/registry.ts';
import type { Replica } from '../replica/replica.ts';
import type { Proposal } from '../replica/state-machine.ts';
import type { HostTuning } from '../tuning.ts';
import type { GroupWaker } from './waker.ts';
import { checkAdmission } from './write-throttle.ts';

interface Dependencies {
  readonly scheduler: TurnScheduler;
  readonly registry: ReplicaRegistry;
  readonly applier: Applier;
  readonly space: FreeSpace;
  readonly waker: GroupWaker;
  readonly tuning: HostTuning;
  readonly failpoints: Failpoints;
}

/** Admits proposals to the queue of their replica, or rejects them under backpressure. */
export class Proposer {
  readonly #deps: Dependencies;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  propose(replica: Replica, proposal: Proposal): void {
    const { scheduler, registry, applier, space, waker, tuning, failpoints } = this.#deps;
    const refusal = checkAdmission(replica, proposal, {
      room: space,
      budgetBytes: registry.budget.bytes,
      isApplyBehind: applier.isBehind(replica),
      tuning,
      failpoints,
    });
    if (refusal !== undefined) {
      waker.wake(replica);
      proposal.refused(refusal);
      return;
    }
    replica.quiet.admit(proposal);
    replica.proposals.enqueue(proposal);
    scheduler.schedule(replica);
  }
}
