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
