export interface IntegrityTuning {
  /** Between the starts of two background passes over all replicas; 0 disables them. */
  readonly scrubIntervalMs: number;
  /** An upper bound on the rate of a background pass; 0 for none. */
  readonly scrubBytesPerSecond: number;
  /** The same while `verify` or a rebuild waits for a result. */
  readonly verifyBytesPerSecond: number;
  /** Read in one turn of the event loop, unless a single item is larger. */
  readonly sliceBytes: number;
  /** From a quarantine to the first attempt to rebuild. Doubles after each attempt that fails. */
  readonly rebuildDelayMs: number;
  /** Between the first two rebuilds of the same group on this store. Doubles with each further one. */
  readonly rebuildCooldownMs: number;
}

export const integrityTuning: IntegrityTuning = {
  scrubIntervalMs: 24 * 3_600_000,
  scrubBytesPerSecond: 0,
  verifyBytesPerSecond: 0,
  sliceBytes: 262_144,
  rebuildDelayMs: 10_000,
  rebuildCooldownMs: 60_000,
};
