import type { Histogram } from '@flotilla/base';

/**
 * What a host has counted and measured since it was made, and what waits in it now. Plain numbers that its parts
 * keep anyway; who wants rates looks twice. Times in ms.
 */
export interface HostFigures {
  /** Batches of reads that were answered on a lease … */
  readonly leaseReads: number;
  /** … and those for which a majority was asked. */
  readonly indexReads: number;
  readonly electionsStarted: number;
  readonly electionsWon: number;
  readonly leaderChanges: number;
  readonly electionMs: Histogram;
  readonly commitMs: Histogram;
  /** Of the log: from handing a commit to the disk until it is durable. */
  readonly logSyncMs: Histogram;
  readonly stateSyncMs: Histogram;
  /** One slice of committed entries of one group. */
  readonly applyMs: Histogram;
  /** How long the commits under way have been waiting for the disk. */
  readonly logPendingMs: number;
  readonly statePendingMs: number;
  /** The state is slower than what is written, so this store leads only what no quicker one can. */
  readonly isStateSlow: boolean;
  readonly inboxBytes: number;
  /** Frames that found the inbox full. */
  readonly inboxDropped: number;
  /** Proposed and not applied yet, all groups together. */
  readonly uncommittedBytes: number;
  /** Applied and not durable yet. */
  readonly stateBytes: number;
  readonly snapshotsSending: number;
  readonly snapshotsReceiving: number;
  readonly snapshotsSent: number;
  readonly snapshotsInstalled: number;
  /** Broken off or refused, as seen by the sender. */
  readonly snapshotsFailed: number;
}
