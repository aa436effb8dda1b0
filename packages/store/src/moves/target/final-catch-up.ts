import { limits } from '@flotilla/wire';

/**
 * The last catch-up before a freeze. The backlog is already small enough to freeze, but writers would wait
 * while every replica of both groups processes it: up to a thousand records. So the copy first reduces it in
 * small deltas, until one delta remains.
 *
 * This terminates at any write rate: a delta either shrinks the backlog by half its size, or the delta size
 * doubles.
 */
export class FinalCatchUp {
  #deltaBytes: number;

  constructor(deltaBytes: number) {
    this.#deltaBytes = deltaBytes;
  }

  get deltaBytes(): number {
    return this.#deltaBytes;
  }

  /** Whether a backlog of this size calls for another small delta. */
  needsDelta(openBytes: number): boolean {
    return this.#deltaBytes < openBytes && openBytes <= limits.freezeBytes;
  }

  /** Records how much a delta shrank the backlog; negative if the backlog grew. */
  recordProgress(bytes: number): void {
    if (bytes < this.#deltaBytes / 2) this.#deltaBytes *= 2;
  }
}
