import type { Histogram, StoreId } from '@flotilla/base';
import type { BackgroundScheduler, BackgroundStats } from './background/background-scheduler.ts';
import type { DiskMonitor } from './disk/monitor.ts';
import type { Applier } from './loop/applier.ts';
import type { Committer } from './loop/committer.ts';
import type { FrameDispatcher } from './messaging/frame-dispatcher.ts';
import type { ReadScheduler } from './read/read-scheduler.ts';
import type { ReplicaRegistry } from './replica/registry.ts';
import type { StateObserver } from './replica/state-observer.ts';
import type { SnapshotInstaller } from './snapshot/installer.ts';
import type { SnapshotReceiver } from './snapshot/receiver.ts';
import type { SnapshotSender } from './snapshot/sender.ts';
import type { AdaptiveTiming } from './timing/adaptive-timing.ts';
import type { LinkTimingStats } from './timing/link-timing.ts';

/** Counters and histograms since the host was created, and current queue sizes. Times are in ms. */
export interface HostStats {
  /** Read batches served under a lease. */
  readonly leaseReads: number;
  /** Read batches that needed a read index from a quorum. */
  readonly indexReads: number;
  readonly electionsStarted: number;
  readonly electionsWon: number;
  readonly leaderChanges: number;
  /** How often the failure detector suspected a peer. */
  readonly suspicions?: number;
  /** By connected peer. */
  readonly linkTimings?: ReadonlyMap<StoreId, LinkTimingStats>;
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
  /** The log is much slower than those of the peers, with the same effect. */
  readonly isLogSlow?: boolean;
  /** So many entries wait for apply that leaders pause replication to this store. */
  readonly isBacklogFull?: boolean;
  /** The store has so many unapplied entries that it could not serve as a leader. */
  readonly isBacklogLarge?: boolean;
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
  readonly snapshotReusedBytes?: number;
  /** Outgoing snapshots that were aborted or rejected. */
  readonly snapshotsFailed: number;
  readonly background?: BackgroundStats;
}

interface StatsSources {
  readonly background: BackgroundScheduler;
  readonly observer: StateObserver;
  readonly committer: Committer;
  readonly applier: Applier;
  readonly reads: ReadScheduler;
  readonly dispatcher: FrameDispatcher;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly installer: SnapshotInstaller;
  readonly registry: ReplicaRegistry;
  readonly disks: DiskMonitor;
  readonly timing: AdaptiveTiming;
}

export function collectStats(sources: StatsSources, now: number): HostStats {
  const { observer, committer, applier, reads, dispatcher, sender, receiver, installer, registry } = sources;
  return {
    leaseReads: reads.reader.leaseReads,
    indexReads: reads.reader.indexReads,
    electionsStarted: observer.electionsStarted,
    electionsWon: observer.electionsWon,
    leaderChanges: observer.leaderChanges,
    suspicions: sources.timing.suspicions,
    linkTimings: sources.timing.stats(),
    electionMs: observer.electionMs,
    commitMs: observer.commitMs,
    logSyncMs: committer.syncMs,
    stateSyncMs: applier.syncMs,
    applyMs: applier.applyMs,
    logPendingMs: committer.pendingMs(now),
    statePendingMs: applier.pendingMs(now),
    isStateSlow: sources.disks.isStateSlow,
    isLogSlow: sources.disks.isLogSlow,
    isBacklogFull: sources.disks.isBacklogFull,
    isBacklogLarge: sources.disks.isBacklogLarge,
    inboxBytes: dispatcher.inbox.bytes,
    inboxDropped: dispatcher.inbox.dropped,
    uncommittedBytes: registry.budget.bytes,
    stateBytes: applier.bytesPending,
    snapshotsSending: sender.active,
    snapshotsReceiving: receiver.active,
    snapshotsSent: sender.sent,
    snapshotsInstalled: installer.installed,
    snapshotReusedBytes: receiver.reusedBytes,
    snapshotsFailed: sender.failed,
    background: sources.background.stats(),
  };
}
