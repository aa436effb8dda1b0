import type { HostTuning } from './tuning.ts';

/** So long no tick takes to come, unless the process was stopped. */
const PAUSE_MS = 1_000;

/** For how long commits of the log, and of the state, have been waiting for their disk, ms. */
export interface Waits {
  readonly log: number;
  readonly state: number;
}

/** Counts the waits only while this process runs: nothing that is under way can end while it is stopped. */
export class DiskWaits {
  readonly #tuning: HostTuning;
  #tickedAt = 0;
  #waits: Waits = { log: 0, state: 0 };
  /** Time in which the state had no room, less the time in which it had some. */
  #crowdedMs = 0;
  #isStateSlow = false;

  constructor(tuning: HostTuning) {
    this.#tuning = tuning;
  }

  /** At each tick, with the waits as the clock has them. */
  tick(now: number, { log, state }: Waits, stateHasRoom: boolean): void {
    const { stateSlowMs } = this.#tuning;
    const ranMs = Math.min(now - this.#tickedAt, PAUSE_MS);
    this.#tickedAt = now;
    this.#waits = {
      log: Math.min(log, this.#waits.log + ranMs),
      state: Math.min(state, this.#waits.state + ranMs),
    };
    // Tables shrink until each commit is short, however slow the disk is: then it shows only in the lack of room.
    const crowdedMs = Math.max(this.#crowdedMs + (stateHasRoom ? -ranMs : ranMs), 0);
    this.#crowdedMs = this.#waits.state > stateSlowMs ? stateSlowMs : Math.min(crowdedMs, stateSlowMs);
    if (this.#crowdedMs === stateSlowMs) this.#isStateSlow = true;
    else if (this.#crowdedMs === 0) this.#isStateSlow = false;
  }

  /** The wait of a commit for which any other store should lead; undefined if there is none. */
  get slowMs(): number | undefined {
    const { log, state } = this.#waits;
    if (log > this.#tuning.commitSlowMs) return log;
    return state > this.#tuning.stateSlowMs ? state : undefined;
  }

  /** The state is slower than what is written, or hangs. It takes as long to be trusted again (decision 57). */
  get isStateSlow(): boolean {
    return this.#isStateSlow;
  }

  /** Why the process has to end. Nobody waits for the state, but apply stops behind a commit of it that never ends. */
  get whyStuck(): string | undefined {
    const { log, state } = this.#waits;
    if (log > this.#tuning.commitStuckMs) return `a log commit has been pending for ${Math.round(log)} ms`;
    if (state <= this.#tuning.stateStuckMs) return undefined;
    return `a commit of the state has been pending for ${Math.round(state)} ms`;
  }
}
