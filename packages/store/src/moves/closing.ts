import { limits } from '@flotilla/wire';

/**
 * The last stretch before a freeze. The source would freeze by now, but its writers wait for all that is open then: up to
 * a thousand records on each replica of both groups. So that is taken beforehand, in small deltas, until one is left.
 *
 * It ends whatever the writers do: a delta either gains half of its size on them, or the next one is twice as large.
 */
export class Closing {
  #deltaBytes: number;

  constructor(deltaBytes: number) {
    this.#deltaBytes = deltaBytes;
  }

  get deltaBytes(): number {
    return this.#deltaBytes;
  }

  /** True if a small delta should come next, with so much open. */
  wants(openBytes: number): boolean {
    return this.#deltaBytes < openBytes && openBytes <= limits.freezeBytes;
  }

  /** After one of them so much less was open; below 0 if the writers were faster. */
  gained(bytes: number): void {
    if (bytes < this.#deltaBytes / 2) this.#deltaBytes *= 2;
  }
}
