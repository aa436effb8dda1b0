/** The time constant of the average. */
const AVERAGE_MS = 500;
/** A request is seen only once its socket has been read, so each counts for this much longer than it was seen to wait. */
const UNSEEN_MS = 2;

/** The recent fraction of the time during which at least one client request was waiting in this store. */
export class ClientPressure {
  #waitedMs = 0;
  #decayedAtMs = 0;
  /** Waits overlap, and the time up to here has been counted. */
  #countedToMs: number = Number.NEGATIVE_INFINITY;

  /** Records a request that has just ended. */
  record(arrivedAtMs: number, nowMs: number): void {
    const endMs = nowMs + UNSEEN_MS;
    if (endMs - this.#countedToMs < UNSEEN_MS / 2) return;
    this.#decay(nowMs);
    this.#waitedMs = Math.min(AVERAGE_MS, this.#waitedMs + endMs - Math.max(arrivedAtMs, this.#countedToMs));
    this.#countedToMs = endMs;
  }

  /** Returns the pressure, from 0 to 1. */
  at(nowMs: number): number {
    this.#decay(nowMs);
    return this.#waitedMs / AVERAGE_MS;
  }

  #decay(nowMs: number): void {
    this.#waitedMs *= Math.exp(Math.min(0, this.#decayedAtMs - nowMs) / AVERAGE_MS);
    this.#decayedAtMs = nowMs;
  }
}
