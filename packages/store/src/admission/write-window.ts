/** The weight of one part of a divided batch. */
export const PART_WEIGHT = 131_072;
const WINDOW_INITIAL = 8 * PART_WEIGHT;
const WINDOW_MAX = 256 * PART_WEIGHT;
/** The weight of a put of 1 KB. */
const PUT_WEIGHT = 2_048;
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

/** One part is replicated while another is applied, and a connection that cannot batch has room for its put. */
function smallestWindow(connections: number): number {
  return Math.min(WINDOW_INITIAL, 2 * PART_WEIGHT + connections * PUT_WEIGHT);
}

/** Limits the weight that one group has proposed and not applied. */
export class WriteWindow {
  size: number = WINDOW_INITIAL;
  inFlight = 0;
  /** The moving average of the time that a proposal waits for disks and links, without a queue. */
  #baseMs: number | undefined;

  /** Whether at least half of a part fits. */
  get hasRoom(): boolean {
    return this.size - this.inFlight >= PART_WEIGHT / 2;
  }

  /** Adapts to an applied proposal. Per round trip, the window halves if proposals are slow, or else doubles if it is in use. */
  adapt(proposal: ProposedWrites, nowMs: number, totalIdleMs: number, connections: number): void {
    const { weight, weightAhead } = proposal;
    const latencyMs = nowMs - proposal.sentAtMs;
    const idleMs = totalIdleMs - proposal.idleMsBefore;
    const isSaturated = idleMs < IDLE_MIN * latencyMs;
    const sizeMin = smallestWindow(connections);
    this.#baseMs ??= idleMs;
    if (latencyMs < this.#baseMs || (!isSaturated && weightAhead < sizeMin))
      this.#baseMs += (idleMs - this.#baseMs) / BASE_SAMPLES;
    if (latencyMs > BASE_FACTOR * this.#baseMs + (isSaturated ? 0 : JITTER_MS))
      this.size -= Math.ceil(weight / 2);
    else if (2 * (weightAhead + weight) >= this.size) this.size += weight;
    this.size = Math.min(WINDOW_MAX, Math.max(sizeMin, this.size));
  }
}
