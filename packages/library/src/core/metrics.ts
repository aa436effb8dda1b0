import type { NodeMetrics, ServiceStatus } from '../api.ts';
import type { NodeContext } from './context.ts';

type CallCounts = Pick<NodeMetrics, 'openCalls' | 'proposalsTotal' | 'readsTotal' | 'timeoutsTotal'>;

export function metricsOf(
  { host, ports }: NodeContext,
  status: ServiceStatus,
  calls: CallCounts,
): NodeMetrics {
  const stats = host.stats();
  const voters = status.members.filter(({ isVoter }) => isVoter);
  return {
    isLeader: Number(status.role === 'leader'),
    hasLeader: Number(status.leader !== undefined),
    hasProblem: Number(status.problem !== undefined),
    warnings: status.warnings.length,
    term: status.term,
    appliedIndex: status.appliedIndex,
    applyVersion: status.applyVersion,
    voters: voters.length,
    connectedVoters: voters.filter(({ isConnected }) => isConnected).length,
    diskFreeBytes: ports.disk.freeBytes(),
    ...calls,
    leaderChangesTotal: stats.leaderChanges,
    applyMsTotal: stats.applyMs.sum,
    logSyncsTotal: stats.logSyncMs.count,
    logSyncMsTotal: stats.logSyncMs.sum,
    snapshotsSentTotal: stats.snapshotsSent,
    snapshotsInstalledTotal: stats.snapshotsInstalled,
    snapshotsFailedTotal: stats.snapshotsFailed,
  };
}
