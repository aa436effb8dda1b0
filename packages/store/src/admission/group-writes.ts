import { TransferWindow } from '@flotilla/base';
import { FairQueue } from './fair-queue.ts';
import type { WriteRequest } from './request.ts';

const WINDOW_INITIAL = 1_048_576;
const WINDOW_MAX = 33_554_432;
/** A window has at least this weight per ms of its shortest latency, so that jitter cannot starve a distant group. */
const WINDOW_PER_MS = 8_192;
/** A longer queueing delay beside a light connection shows that the stores are saturated. */
const SATURATED_MS = 4;
/** Even the smallest window is too much work for a slow store, so a saturating group uses only a fraction of it. */
const FRACTION_MIN = 1 / 4;
const FRACTION_STEP = 0.8;

/** The writes to one group: those that are proposed and not applied, and those that wait. */
export class GroupWrites {
  readonly window: TransferWindow = new TransferWindow(WINDOW_MAX);
  readonly queue: FairQueue<WriteRequest> = new FairQueue();
  isPaused = false;
  /** Proposed past the queue since its last step. */
  bypassedWeight = 0;
  #fraction = 1;

  constructor() {
    this.window.bytes = WINDOW_INITIAL;
  }

  /** The limit before any reduction in favour of light connections. */
  get fullLimit(): number {
    const { bytes, shortestMs } = this.window;
    return Number.isFinite(shortestMs)
      ? Math.max(bytes, Math.min(WINDOW_INITIAL, WINDOW_PER_MS * shortestMs))
      : bytes;
  }

  /** The weight that may be proposed and not applied. */
  get limit(): number {
    return this.#fraction * this.fullLimit;
  }

  get room(): number {
    return this.isPaused ? 0 : this.limit - this.window.inFlightBytes;
  }

  /** Whether writes are waiting, and the last one took much longer than the fastest. */
  get isSaturating(): boolean {
    const { latestMs, shortestMs } = this.window;
    return this.queue.length > 0 && latestMs > 2 * shortestMs + SATURATED_MS;
  }

  /** Called after each applied proposal. */
  adaptLimit(isBesideLight: boolean): void {
    const factor = isBesideLight && this.isSaturating ? FRACTION_STEP : 1 / FRACTION_STEP;
    this.#fraction = Math.min(1, Math.max(FRACTION_MIN, this.#fraction * factor));
  }
}
