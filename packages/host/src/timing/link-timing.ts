import type { HostTuning } from '../tuning.ts';
import {
  addSample,
  EMPTY_HISTORY,
  phi,
  type SilenceModel,
  silenceModel,
  suspicionTimeoutMs,
} from './phi-accrual.ts';
import { electionTimeoutMs, type ReplicationWindow, replicationWindow } from './round-trip-limits.ts';

export const SAMPLE_INTERVAL_MS = 1_000;
/** A stall at either end inflates a measurement, so the shortest of this many counts. */
const ROUND_TRIPS_KEPT = 3;

/** What a store has derived from the measurements of one link. */
export interface LinkTimingStats {
  readonly phi: number;
  readonly suspicionTimeoutMs: number;
  readonly electionTimeoutMs: number;
  readonly window: ReplicationWindow;
}

/**
 * The silences and round trips of the link to one store. Silence is counted in ticks and not read from the clock. A
 * stall of this process, during which the peer's frames wait unread, therefore counts as one tick.
 */
export class LinkTiming {
  roundTripMs = 0;
  window: ReplicationWindow;
  silentTicks = 0;
  isSuspected = false;
  readonly #tuning: HostTuning;
  #roundTrips: readonly number[] = [];
  #history = EMPTY_HISTORY;
  #receivedAtMs: number | undefined;
  /** The sample in progress. */
  #longestSilenceMs = 0;
  #sampledMs = 0;

  constructor(tuning: HostTuning) {
    this.#tuning = tuning;
    this.window = replicationWindow(0, tuning);
  }

  get isOverdue(): boolean {
    if (this.silentTicks === 0) return false;
    const timeoutMs = suspicionTimeoutMs(this.#model, this.#electionTimeoutMs);
    return this.silentTicks >= Math.round(timeoutMs / this.#tuning.heartbeatMs);
  }

  addRoundTrip(ms: number): void {
    this.#roundTrips = [...this.#roundTrips, ms].slice(-ROUND_TRIPS_KEPT);
    this.roundTripMs = Math.min(...this.#roundTrips);
    this.window = replicationWindow(this.roundTripMs, this.#tuning);
  }

  /**
   * Measures the peer's silence. A suspected peer stays monitored, so that the length of its stall enters the
   * history.
   */
  tick(receivedAtMs: number, expectsHeartbeats: boolean): void {
    if (!expectsHeartbeats && !this.isSuspected) this.silentTicks = 0;
    else if (receivedAtMs === this.#receivedAtMs) this.silentTicks++;
    else this.#endSilence();
    this.#receivedAtMs = receivedAtMs;
  }

  stats(): LinkTimingStats {
    return {
      phi: phi(this.#model, this.#silentMs),
      suspicionTimeoutMs: suspicionTimeoutMs(this.#model, this.#electionTimeoutMs),
      electionTimeoutMs: this.#electionTimeoutMs,
      window: this.window,
    };
  }

  #endSilence(): void {
    const silentMs = this.#silentMs;
    this.silentTicks = 0;
    this.isSuspected = false;
    // An outage says nothing about the stalls of a live peer, and no timeout within the bounds would have covered it.
    if (silentMs >= this.#electionTimeoutMs) return;
    this.#longestSilenceMs = Math.max(this.#longestSilenceMs, silentMs);
    this.#sampledMs += silentMs + this.#tuning.heartbeatMs;
    if (this.#sampledMs < SAMPLE_INTERVAL_MS) return;
    this.#history = addSample(this.#history, this.#longestSilenceMs);
    this.#longestSilenceMs = 0;
    this.#sampledMs = 0;
  }

  get #silentMs(): number {
    return this.silentTicks * this.#tuning.heartbeatMs;
  }

  get #electionTimeoutMs(): number {
    return electionTimeoutMs(this.roundTripMs, this.#tuning);
  }

  get #model(): SilenceModel {
    return silenceModel(this.#history, this.roundTripMs, this.#tuning.electionMs);
  }
}
