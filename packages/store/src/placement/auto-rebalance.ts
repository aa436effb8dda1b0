import type { ClusterConfig } from '@flotilla/wire';
import { PeriodicTask } from '../node/periodic-task.ts';

const PERIOD_MS = 30_000;

export interface AutoRebalanceOptions {
  readonly now: () => number;
  /** True on the controller's leader while the policy enables rebalancing and no move is open. */
  readonly isDue: () => boolean;
  /** Starts the moves needed to balance the load, if any. */
  readonly balance: (done: () => void) => void;
}

/**
 * Rebalances by load when the policy enables it. Runs only after a full period without open moves, because
 * load measurements need time to reflect the last moves.
 */
export class AutoRebalance {
  readonly #options: AutoRebalanceOptions;
  readonly #task: PeriodicTask;

  constructor(options: AutoRebalanceOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(options.now, PERIOD_MS, PERIOD_MS);
  }

  tick(): void {
    if (this.#options.isDue()) this.#task.runIfDue(this.#options.balance);
    else this.#task.postpone();
  }
}

/** Whether the config allows a rebalance by load. */
export function mayBalance({ policy, shards }: ClusterConfig): boolean {
  return policy.auto && shards.every(({ intent }) => intent === undefined);
}
