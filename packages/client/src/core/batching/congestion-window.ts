const OPERATIONS_MIN = 4;
/** A batch may queue at the store for this fraction of its time, and at least this long. */
const QUEUE_SHARE = 1 / 8;
const QUEUE_MS_MIN = 100;

interface Answered {
  readonly operations: number;
  /** The lane's operations in flight once the batch was sent. */
  readonly operationsInFlight: number;
  readonly timeLeftMs: number;
}

/**
 * Limits what a lane has in flight. Rejections limit the batches by additive increase, multiplicative decrease (Chiu and
 * Jain, 1989). With backoff alone, the accumulated backlog would be sent in one burst and rejected again.
 *
 * Late replies limit the operations. The backlog then stays in the client, where it can be refused with a known outcome.
 */
export class CongestionWindow {
  #batches = Number.POSITIVE_INFINITY;
  #operations = Number.POSITIVE_INFINITY;
  #shortestMs = Number.POSITIVE_INFINITY;
  #initialOperations = Number.POSITIVE_INFINITY;

  /** Limits a burst before any reply is late. Such a window doubles only while it is in use. */
  startAt(operations: number): void {
    this.#initialOperations = operations;
    this.#operations = operations;
  }

  hasCapacity(inFlight: number): boolean {
    return inFlight + 1 <= this.#batches;
  }

  /** Whether the window rather than the callers limited a batch. */
  hasLimited({ operationsInFlight }: Answered): boolean {
    return 2 * (operationsInFlight + 1) > this.#operations;
  }

  /** The most operations in the next batch. Two batches share the window, so that the store is not idle between them. */
  room(operationsInFlight: number): number {
    return Math.floor(Math.min(this.#operations - operationsInFlight, this.#operations / 2));
  }

  /** Called on a leader change: the old leader may have rejected batches only because of the transfer. */
  reset(): void {
    this.#batches = Number.POSITIVE_INFINITY;
    this.#operations = this.#initialOperations;
  }

  /** Grows the window by one batch per window of successful batches, and fits its operations to the latency. */
  onSuccess(batch: Answered, latencyMs: number): void {
    const { operations, operationsInFlight, timeLeftMs } = batch;
    this.#batches += 1 / Math.floor(this.#batches);
    // So few operations cause no queue, so their latency is that of the path.
    if (operationsInFlight <= OPERATIONS_MIN || latencyMs < this.#shortestMs) this.#shortestMs = latencyMs;
    const targetMs = 1.5 * this.#shortestMs + Math.max(QUEUE_MS_MIN, QUEUE_SHARE * timeLeftMs);
    const fitting = Math.max(OPERATIONS_MIN, (operationsInFlight * targetMs) / latencyMs);
    const mayDouble = !Number.isFinite(this.#initialOperations) || this.hasLimited(batch);
    if (latencyMs > targetMs) this.#operations = Math.min(this.#operations, fitting);
    else if (mayDouble && 2 * latencyMs < targetMs) this.#operations += operations;
    else if (fitting > this.#operations) this.#operations += (fitting - this.#operations) / 2;
  }

  /** Shrinks the window after a batch was rejected with `inFlight` others outstanding. */
  onCongestion(inFlight: number): void {
    this.#batches = Math.min(this.#batches, Math.max(1, (inFlight + 1) >> 1));
  }
}
