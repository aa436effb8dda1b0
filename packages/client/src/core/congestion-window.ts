/**
 * How many batches of a lane its store can take at once: additive increase, multiplicative decrease (Chiu and Jain, 1989).
 * A pause alone would end with all that has gathered meanwhile being sent at once, and being refused again.
 */
export class CongestionWindow {
  #batches = Number.POSITIVE_INFINITY;

  hasRoom(inFlight: number): boolean {
    return inFlight + 1 <= this.#batches;
  }

  /** Another store leads. The last one may have refused only because it was handing over. */
  reset(): void {
    this.#batches = Number.POSITIVE_INFINITY;
  }

  /** A window of answered batches makes room for one more. */
  answered(): void {
    this.#batches += 1 / Math.floor(this.#batches);
  }

  /** A batch was too much for its store, with so many others on their way. */
  congested(inFlight: number): void {
    this.#batches = Math.min(this.#batches, Math.max(1, (inFlight + 1) >> 1));
  }
}
