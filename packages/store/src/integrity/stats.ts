/** Counters since the store started. */
export class IntegrityStats {
  scrubbedBytes = 0;
  /** Completed replica checks, by result. */
  readonly checks = { verified: 0, corrupt: 0, divergent: 0, conflict: 0, quarantined: 0, unchecked: 0 };
  /** Rebuilds that this store requested and the controller accepted. */
  rebuilds = 0;
}
