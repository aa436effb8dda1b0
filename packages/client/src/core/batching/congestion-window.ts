/**
 * Limits a lane's in-flight batches by additive increase, multiplicative decrease (Chiu and Jain, 1989). With
 * backoff alone, the accumulated backlog would be sent in one burst and rejected again.
 */
export class CongestionWindow {
  #batches = Number.POSITIVE_INFINITY;

  hasCapacity(inFlight: number): boolean {
    return inFlight + 1 <= this.#batches;
  }

  /** Called on a leader change: the old leader may have rejected batches only because of the transfer. */
  reset(): void {
    this.#batches = Number.POSITIVE_INFINITY;
  }

  /** Grows the window by one batch per window of successful batches. */
  onSuccess(): void {
    this.#batches += 1 / Math.floor(this.#batches);
  }

  /** Shrinks the window after a batch was rejected with `inFlight` others outstanding. */
  onCongestion(inFlight: number): void {
    this.#batches = Math.min(this.#batches, Math.max(1, (inFlight + 1) >> 1));
  }
}
