/** What the clients of a run did. */
export interface CoordinationCounts {
  /** Completed reads, writes and commits, with any outcome, and watch events. */
  calls: number;
  commits: number;
  /** Commits that used two-phase commit, according to the client's routes. */
  distributed: number;
  conflicts: number;
  /** Commits that ended with an unknown outcome. */
  unknownCommits: number;
  /** Locks granted to a waiter whose place the order check could rely on. */
  lockHandovers: number;
  watchEvents: number;
  resumedWatches: number;
  /** Watches that lost their cursor to a small watch policy. */
  expiredWatches: number;
  /** Completed and checked. */
  backups: number;
  failedBackups: number;
  /** Intents of unfinished transactions in the completed backups. */
  backupIntents: number;
  points: number;
  /** Snapshots that were read and checked, that failed in a read, and that could not be opened. */
  readSnapshots: number;
  lostSnapshots: number;
  unopenedSnapshots: number;
  clientCrashes: number;
  clientPauses: number;
}

export function emptyCounts(): CoordinationCounts {
  return {
    calls: 0,
    commits: 0,
    distributed: 0,
    conflicts: 0,
    unknownCommits: 0,
    lockHandovers: 0,
    watchEvents: 0,
    resumedWatches: 0,
    expiredWatches: 0,
    backups: 0,
    failedBackups: 0,
    backupIntents: 0,
    points: 0,
    readSnapshots: 0,
    lostSnapshots: 0,
    unopenedSnapshots: 0,
    clientCrashes: 0,
    clientPauses: 0,
  };
}
