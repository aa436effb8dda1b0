/** A store may always have this weight in flight, whatever its windows are. It holds 200 puts of 1 KB. */
export const FREE_WEIGHT = 524_288;
/** The weight of one part of a divided batch, and the smallest window. */
export const PART_WEIGHT: number = FREE_WEIGHT / 4;
const WINDOW_MAX = 64 * FREE_WEIGHT;
/** A proposal may take this multiple of the base latency, because it also waits for the commit in progress. */
const BASE_FACTOR = 1.5;
/** A store with idle time allows this further delay, which may be jitter instead of queueing. */
const JITTER_MS = 50;
/** A store is saturated if its thread is idle for less than this fraction of a proposal's latency. */
const IDLE_MIN = 0.05;
const BASE_SAMPLES = 8;

export interface ProposedWrites {
  readonly weight: number;
  readonly sentAtMs: number;
  /** The total idle time of the store when it was sent. */
  readonly idleMsBefore: number;
  /** The weight of its group that was in flight before it. */
  readonly weightAhead: number;
}

/** Limits the weight that one group has proposed and not applied. */
export class WriteWindow {
  size: number = FREE_WEIGHT;
  inFlight = 0;
  /** The moving average of the time that a proposal waits for disks and links, without a queue. */
  #baseMs: number | undefined;

  /** Adapts to an applied proposal. Per round trip, the window halves if proposals are slow, or else doubles if it is in use. */
  adapt(proposal: ProposedWrites, nowMs: number, totalIdleMs: number): void {
    const { weight, weightAhead } = proposal;
    const latencyMs = nowMs - proposal.sentAtMs;
    const idleMs = totalIdleMs - proposal.idleMsBefore;
    const isSaturated = idleMs < IDLE_MIN * latencyMs;
    this.#baseMs ??= idleMs;
    if (latencyMs < this.#baseMs || (!isSaturated && weightAhead < FREE_WEIGHT))
      this.#baseMs += (idleMs - this.#baseMs) / BASE_SAMPLES;
    if (latencyMs > BASE_FACTOR * this.#baseMs + (isSaturated ? 0 : JITTER_MS))
      this.size = Math.max(PART_WEIGHT, this.size - Math.ceil(weight / 2));
    else if (2 * (weightAhead + weight) >= this.size) this.size = Math.min(WINDOW_MAX, this.size + weight);
  }
}
