/** The same excess at which the planner starts to balance. */
const SPIKE_FACTOR = 1.25;
/** The planner rounds loads to whole operations per second, and a moving average never decays to zero. */
const WORK_RESOLUTION = 1;
/** Load that stays above the forecast for this long is a lasting change. */
const SPIKE_MS_MAX = 15 * 60_000;
/** A spike ends once the load has been back at the forecast for this long, so a short dip does not restart it. */
const DECAY_MS = 2 * 60_000;

export interface SpikeDetectorOptions {
  readonly now: () => number;
  readonly work: () => number;
  readonly expectedWork: () => number | undefined;
}

/** Detects that this store's load has recently risen above its forecast. Without a forecast there are no spikes. */
export class SpikeDetector {
  readonly #options: SpikeDetectorOptions;
  #sinceMs: number | undefined;
  #lastAboveMs = 0;

  constructor(options: SpikeDetectorOptions) {
    this.#options = options;
  }

  get hasSpike(): boolean {
    return this.#sinceMs !== undefined && this.#options.now() - this.#sinceMs < SPIKE_MS_MAX;
  }

  tick(): void {
    const { now, work, expectedWork } = this.#options;
    const expected = expectedWork();
    if (expected !== undefined && work() > SPIKE_FACTOR * expected + WORK_RESOLUTION) {
      this.#lastAboveMs = now();
      this.#sinceMs ??= this.#lastAboveMs;
    } else if (now() - this.#lastAboveMs >= DECAY_MS) this.#sinceMs = undefined;
  }
}
