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
  #nextAt: number;
  #busy = false;

  constructor(options: AutoRebalanceOptions) {
    this.#options = options;
    this.#nextAt = options.now() + PERIOD_MS;
  }

  tick(): void {
    const { now, isDue, balance } = this.#options;
    if (!isDue()) {
      this.#nextAt = now() + PERIOD_MS;
      return;
    }
    if (this.#busy || now() < this.#nextAt) return;
    this.#nextAt = now() + PERIOD_MS;
    this.#busy = true;
    balance(() => {
      this.#busy = false;
    });
  }
}
