import type { NodeClock } from './node-clock.ts';
import type { ProcessGate } from './process-gate.ts';

/** The CPU time of a store's work, in ms. */
export interface WorkCosts {
  /** Receiving a frame, and each byte of it. */
  readonly frame: number;
  readonly byte: number;
  /** A lookup in the state, or the start of a scan. */
  readonly seek: number;
  /** Each record that a scan visits. */
  readonly step: number;
  /** Logging and storing a record, and each byte of it. */
  readonly write: number;
  readonly writtenByte: number;
}

/**
 * The single thread of a store's process. Work advances the process's clock, and delays its other events until the
 * simulation has caught up. It must not be combined with pauses of the process.
 */
export class SimProcessor {
  readonly #clock: NodeClock;
  readonly #gate: ProcessGate;
  readonly #world: { readonly costs: WorkCosts | undefined };

  constructor(clock: NodeClock, gate: ProcessGate, world: { readonly costs: WorkCosts | undefined }) {
    this.#clock = clock;
    this.#gate = gate;
    this.#world = world;
  }

  charge(work: keyof WorkCosts, count = 1): void {
    const { costs } = this.#world;
    if (costs === undefined) return;
    this.#clock.work(count * costs[work]);
    if (this.#gate.isPaused) return;
    this.#gate.pause();
    this.#resumeWhenIdle();
  }

  #resumeWhenIdle(): void {
    const { busyMs, time } = this.#clock;
    if (busyMs > 0) time.set(busyMs, () => this.#resumeWhenIdle());
    else this.#gate.resume();
  }
}
