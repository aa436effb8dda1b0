import type { ClientCore } from '../client-core.ts';

/** Each attempt can cause the congestion that pauses the timeout, so a call that keeps failing would never end. */
const PAUSED_ATTEMPTS_MAX = 3;
/** Pauses do not make a call longer than this, because the receipt of a request ID must outlast it. */
const PAUSED_CALL_MS_MAX = 600_000;

/** The deadline of a call of several steps. Each step begins with its current value. */
export class Deadline {
  readonly #core: ClientCore;
  readonly #mayPause: boolean;
  readonly #latestMs: number;
  #atMs: number;
  /** The value of `Links.congestedMs` when the attempt began. */
  #congestedMs: number;
  #congestedAttempts = 0;

  /** It pauses during congestion if the call or its client waits for transfers. */
  constructor(core: ClientCore, atMs: number, waitsForTransfers = false) {
    this.#core = core;
    this.#atMs = atMs;
    this.#latestMs = Math.max(atMs, core.deadlineMs(PAUSED_CALL_MS_MAX));
    this.#congestedMs = core.links.congestedMs;
    this.#mayPause = waitsForTransfers || core.settings.waitForTransfers === true;
  }

  get waitsForTransfers(): boolean {
    return this.#mayPause && !this.hasStoppedPausing;
  }

  get hasStoppedPausing(): boolean {
    return this.#mayPause && this.#congestedAttempts >= PAUSED_ATTEMPTS_MAX;
  }

  get atMs(): number {
    if (!this.waitsForTransfers) return this.#atMs;
    return Math.min(this.#atMs + this.#core.links.congestedMs - this.#congestedMs, this.#latestMs);
  }

  /** Returns whether a connection was congested during the attempt. */
  attemptFailed(): boolean {
    const { congestedMs } = this.#core.links;
    if (congestedMs === this.#congestedMs) return false;
    this.#atMs = this.atMs;
    this.#congestedMs = congestedMs;
    this.#congestedAttempts++;
    return true;
  }
}
