import type { Histogram } from '@flotilla/base';
import type { Applier } from './applier.ts';
import type { Committer } from './committer.ts';
import type { DiskMonitor } from './disk/monitor.ts';
import type { Mail } from './mail.ts';
import type { ReadDesk } from './read-desk.ts';
import type { ReplicaShelf } from './shelf.ts';
import type { SnapshotInstaller } from './snapshot/installer.ts';
import type { SnapshotReceiver } from './snapshot-receiver.ts';
import type { SnapshotSender } from './snapshot-sender.ts';
import type { Witness } from './witness.ts';

/** Counters and histograms since the host was created, and current queue sizes. Times are in ms. */
export interface HostFigures {
  /** Read batches served under a lease. */
  readonly leaseReads: number;
  /** Read batches that needed a read index from a quorum. */
  readonly indexReads: number;
  readonly electionsStarted: number;
  readonly electionsWon: number;
  readonly leaderChanges: number;
  readonly electionMs: Histogram;
  readonly commitMs: Histogram;
  /** Time from submitting a log commit until it is durable. */
  readonly logSyncMs: Histogram;
  readonly stateSyncMs: Histogram;
  /** Time to apply one slice of one group. */
  readonly applyMs: Histogram;
  /** How long the current commits have been pending. */
  readonly logPendingMs: number;
  readonly statePendingMs: number;
  /** The state store lags the write rate, so this store leads only where no faster replica is available. */
  readonly isStateSlow: boolean;
  readonly inboxBytes: number;
  /** Frames dropped because the inbox was full. */
  readonly inboxDropped: number;
  /** Bytes proposed but not yet applied, across all groups. */
  readonly uncommittedBytes: number;
  /** Bytes applied but not yet durable. */
  readonly stateBytes: number;
  readonly snapshotsSending: number;
  readonly snapshotsReceiving: number;
  readonly snapshotsSent: number;
  readonly snapshotsInstalled: number;
  /** Outgoing snapshots that were aborted or rejected. */
  readonly snapshotsFailed: number;
}

interface StatsSources {
  readonly observer: Witness;
  readonly committer: Committer;
  readonly applier: Applier;
  readonly reads: ReadDesk;
  readonly dispatcher: Mail;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly installer: SnapshotInstaller;
  readonly registry: ReplicaShelf;
  readonly disks: DiskMonitor;
}

export function collectStats(sources: StatsSources, now: number): HostFigures {
  const { observer, committer, applier, reads, dispatcher, sender, receiver, installer, registry } = sources;
  return {
    leaseReads: reads.reader.leaseReads,
    indexReads: reads.reader.indexReads,
    electionsStarted: observer.electionsStarted,
    electionsWon: observer.electionsWon,
    leaderChanges: observer.leaderChanges,
    electionMs: observer.electionMs,
    commitMs: observer.commitMs,
    logSyncMs: committer.syncMs,
    stateSyncMs: applier.syncMs,
    applyMs: applier.applyMs,
    logPendingMs: committer.pendingMs(now),
    statePendingMs: applier.pendingMs(now),
    isStateSlow: sources.disks.isStateSlow,
    inboxBytes: dispatcher.inbox.bytes,
    inboxDropped: dispatcher.inbox.dropped,
    uncommittedBytes: registry.budget.bytes,
    stateBytes: applier.bytesPending,
    snapshotsSending: sender.active,
    snapshotsReceiving: receiver.active,
    snapshotsSent: sender.sent,
    snapshotsInstalled: installer.installed,
    snapshotsFailed: sender.failed,
  };
}
