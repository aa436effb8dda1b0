import { getHeapStatistics } from 'node:v8';
import { residentBytes } from './resident.ts';

/** The parts of the store's memory by which its buffers must have grown, and that it must use, before a collection. */
const GROWTH_SHARE = 1 / 16;
const USED_SHARE = 3 / 4;

/** V8 frees large buffers late, and does not know the store's memory. This decides when they must be collected at once. */
export class GarbageLimit {
  readonly #storeBytes: number;
  /** The least memory of buffers since the last collection. */
  #lowestBytes = Number.POSITIVE_INFINITY;

  constructor(storeBytes: number) {
    this.#storeBytes = storeBytes;
  }

  /** Takes a sample. The caller must collect if it returns true. */
  isReached(
    bufferBytes: number = getHeapStatistics().external_memory,
    usedBytes: () => number = residentBytes,
  ): boolean {
    this.#lowestBytes = Math.min(this.#lowestBytes, bufferBytes);
    if (bufferBytes - this.#lowestBytes < GROWTH_SHARE * this.#storeBytes) return false;
    if (usedBytes() < USED_SHARE * this.#storeBytes) return false;
    this.#lowestBytes = bufferBytes;
    return true;
  }
}
