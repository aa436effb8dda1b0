import type { Replica } from '@flotilla/host';
import { type MoveEntry, MoveStep, MoveStepStatus } from '@flotilla/wire';
import type { MoveContext } from '../context.ts';
import { type MoveOrder, moveKey } from '../move-order.ts';
import { proposeStep } from '../step-proposal.ts';

/** Enough for all shards that a new group can be assigned. */
const OPEN_MAX = 4_096;

/**
 * Activates shards that have no owner yet. The commit point is an entry in the target's log that activates
 * the empty shard. It is retried until the applied state reflects it.
 */
export class FirstAssignments {
  readonly #context: MoveContext;
  readonly #wake: () => void;
  readonly #open = new Set<string>();

  constructor(context: MoveContext, wake: () => void) {
    this.#context = context;
    this.#wake = wake;
  }

  activate(replica: Replica, order: MoveOrder): void {
    const key = moveKey(order);
    if (this.#open.has(key) || this.#open.size >= OPEN_MAX) return;
    this.#open.add(key);
    const { moveId, shard, epoch } = order;
    const step: MoveEntry = { step: MoveStep.activateEmpty, moveId, shard, epoch };
    proposeStep(this.#context, replica, step, (reply) => {
      this.#open.delete(key);
      // Leave a refused proposal to the next tick: an immediate retry would be refused in a busy loop.
      if (reply.status === MoveStepStatus.answered) this.#wake();
    });
  }
}
