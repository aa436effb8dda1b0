import type { Pong } from '@flotilla/wire';

interface Sample {
  readonly atMs: number;
  readonly rttMs: number;
  /** The peer's wall clock minus our monotonic clock, as if read at the middle of the round trip. */
  readonly skewMs: number;
}

const SAMPLE_AGE_MS = 8000;

/**
 * Estimates the offset of a peer's wall clock. The error is at most half the round-trip time, so the fastest
 * recent sample is used. Samples are relative to the local monotonic clock, so a jump of the local wall clock
 * shows immediately.
 */
export class ClockEstimate {
  #best: Sample | undefined;

  /** The shortest recent round trip. Longer ones include scheduling delays. */
  get rttMs(): number | undefined {
    return this.#best?.rttMs;
  }

  /** The largest possible error of the clock offset. The whole round trip may have been spent in one direction. */
  get errorMs(): number | undefined {
    return this.#best === undefined ? undefined : this.#best.rttMs / 2;
  }

  observe(pong: Pong, nowMonoMs: number): void {
    const rttMs = nowMonoMs - pong.sentMonoMs;
    // Ignore a pong with implausible or non-finite timestamps.
    if (!(rttMs >= 0 && rttMs < 60_000) || !Number.isFinite(pong.wallMs)) return;
    const sample = { atMs: nowMonoMs, rttMs, skewMs: pong.wallMs + rttMs / 2 - nowMonoMs };
    const best = this.#best;
    const jumped = best !== undefined && Math.abs(best.skewMs - sample.skewMs) > (best.rttMs + rttMs) / 2 + 1;
    if (best === undefined || jumped || rttMs <= best.rttMs || nowMonoMs - best.atMs > SAMPLE_AGE_MS) {
      this.#best = sample;
    }
  }

  /** Returns the offset of the peer's clock, which is positive if it is ahead. */
  offsetMs(nowMonoMs: number, nowWallMs: number): number | undefined {
    return this.#best === undefined ? undefined : this.#best.skewMs + nowMonoMs - nowWallMs;
  }

  /** The offset closest to zero that is within the error bound. */
  provenOffsetMs(nowMonoMs: number, nowWallMs: number): number | undefined {
    const offsetMs = this.offsetMs(nowMonoMs, nowWallMs);
    if (offsetMs === undefined) return undefined;
    const errorMs = this.errorMs ?? 0;
    return Math.min(Math.max(0, offsetMs - errorMs), offsetMs + errorMs);
  }
}
