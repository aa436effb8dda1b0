export interface IntegrityTuning {
  /** Between the starts of two background passes over all replicas; 0 disables them. */
  readonly scrubIntervalMs: number;
  readonly scrubBytesPerSecond: number;
  /** The rate while `verify` or a rebuild waits for a result. */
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
  scrubBytesPerSecond: 8 * 1_048_576,
  verifyBytesPerSecond: 128 * 1_048_576,
  sliceBytes: 262_144,
  rebuildDelayMs: 10_000,
  rebuildCooldownMs: 60_000,
};
