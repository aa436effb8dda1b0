import type { LogSink } from '@flotilla/ports';
import { releaseFreePages } from './allocator.ts';
import { collectGarbage } from './full-collection.ts';
import { residentBytes } from './resident.ts';

/** V8 collects garbage when a program allocates, so an idle store would keep the buffers of its last burst (docs/internals/memory.md#memory-after-a-burst). */

const MIB = 1024 * 1024;
const SAMPLE_MS = 3_000;
/** A collection pauses the store, so it must have this much to gain. */
const GAIN_BYTES_MIN = 128 * MIB;
/** Above these limits for one sample, the burst continues, and V8 collects by itself. */
const GROWTH_BYTES_MAX = 2 * MIB;
const BUSY_SHARE_MAX = 0.1;

/** Decides from periodic samples of resident memory whether a burst has ended and left some behind. */
export class BurstDetector {
  #lowestBytes: number;
  #lastBytes: number;

  constructor(bytes: number) {
    this.#lowestBytes = bytes;
    this.#lastBytes = bytes;
  }

  /** `busyShare` is the utilization of the event loop since the last sample. */
  hasEnded(bytes: number, busyShare: number): boolean {
    const isIdle = busyShare <= BUSY_SHARE_MAX && bytes - this.#lastBytes <= GROWTH_BYTES_MAX;
    this.#lastBytes = bytes;
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    return isIdle && bytes - this.#lowestBytes >= GAIN_BYTES_MIN;
  }
}

/** After each burst, once the process is idle, runs one full collection and returns the allocator's free pages. */
export function collectAfterBursts(log: LogSink): void {
  let detector = new BurstDetector(residentBytes());
  let usage = performance.eventLoopUtilization();
  let collection: { readonly bytesBefore: number; readonly ms: number } | undefined;
  setInterval(() => {
    const { utilization } = performance.eventLoopUtilization(usage);
    usage = performance.eventLoopUtilization();
    const bytesBefore = residentBytes();
    if (collection !== undefined) {
      // V8 frees the buffers of a collection on another thread, so their pages are released one sample later.
      releaseFreePages();
      const bytesAfter = residentBytes();
      log.log('info', 'garbage-collected', { ...collection, bytesAfter });
      collection = undefined;
      detector = new BurstDetector(bytesAfter);
    } else if (detector.hasEnded(bytesBefore, utilization)) {
      const startMs = performance.now();
      collectGarbage();
      collection = { bytesBefore, ms: Math.round(performance.now() - startMs) };
    }
  }, SAMPLE_MS).unref();
}
