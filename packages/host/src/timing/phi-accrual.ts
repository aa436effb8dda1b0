/**
 * The phi accrual failure detector (Hayashibara et al., 2004). A sample is the longest silence of one second, not the
 * interval between two frames: thousands of short intervals under load would hide the rare stalls that matter.
 */

/** Exponentially weighted statistics of the samples of one link. */
export interface SilenceHistory {
  readonly meanMs: number;
  readonly variance: number;
}

/** A normal distribution of the silences of a live peer. */
export interface SilenceModel {
  readonly meanMs: number;
  readonly deviationMs: number;
}

export const EMPTY_HISTORY: SilenceHistory = { meanMs: 0, variance: 0 };

/** A sample loses half of its weight after 11 more. */
const SAMPLE_WEIGHT = 1 / 16;
/** The number of standard deviations at which phi reaches 8. */
const THRESHOLD_DEVIATIONS = 5.226;
/** Fractions of the configured election timeout. Together they put the shortest suspicion timeout at 0.4 of it. */
const ACCEPTABLE_PAUSE = 0.2;
const MARGIN_MIN = 0.2;
const PHI_MAX = 100;

export function addSample({ meanMs, variance }: SilenceHistory, silenceMs: number): SilenceHistory {
  const error = silenceMs - meanMs;
  return {
    meanMs: meanMs + SAMPLE_WEIGHT * error,
    variance: (1 - SAMPLE_WEIGHT) * (variance + SAMPLE_WEIGHT * error * error),
  };
}

/** Allows for a pause that the history does not predict, and for the round trip of a ping or a retransmission. */
export function silenceModel(history: SilenceHistory, roundTripMs: number, electionMs: number): SilenceModel {
  const deviationMsMin = (MARGIN_MIN * electionMs - history.meanMs) / THRESHOLD_DEVIATIONS;
  return {
    meanMs: history.meanMs + ACCEPTABLE_PAUSE * electionMs + roundTripMs,
    deviationMs: Math.max(Math.sqrt(history.variance), deviationMsMin, 1),
  };
}

/** Returns -log10 of the probability that a live peer is silent for this long, from 0 to 100. */
export function phi({ meanMs, deviationMs }: SilenceModel, silentMs: number): number {
  // A logistic approximation of the normal distribution function.
  const z = (silentMs - meanMs) / deviationMs;
  return Math.min(Math.log10(1 + Math.exp(z * (1.5976 + 0.070566 * z * z))), PHI_MAX);
}

/** Returns the silence at which phi reaches 8, or `limitMs` if that is shorter. */
export function suspicionTimeoutMs({ meanMs, deviationMs }: SilenceModel, limitMs: number): number {
  return Math.min(Math.round(meanMs + THRESHOLD_DEVIATIONS * deviationMs), limitMs);
}
