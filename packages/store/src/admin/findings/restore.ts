import type { Host } from '@flotilla/host';
import type { ClusterConfig, StatusProblem } from '@flotilla/wire';
import { isDataReplica } from '../../node/data-replicas.ts';

export const RESTORE_IN_PROGRESS = 'a restore is in progress';

/**
 * Reports an unfinished restore. A restore closes shard 0 first and opens it last, so the leader of that shard
 * reports for the cluster.
 */
export function restoreConditions(host: Host, { shards }: ClusterConfig): readonly StatusProblem[] {
  const replica = host.replica(shards[0]?.owner ?? 0);
  if (!isDataReplica(replica) || !replica.isLeader) return [];
  const backupId = replica.machine.restoring(0);
  // A standby has its own findings.
  if (backupId === undefined || (replica.machine.standby(0)?.role ?? 'primary') !== 'primary') return [];
  return [
    {
      severity: 'critical',
      what: RESTORE_IN_PROGRESS,
      evidence: `reads and writes wait until backup ${backupId} is completely loaded`,
      next: 'wait for the restore command; if it has stopped, run it again to resume',
      command: 'flotilla help restore',
    },
  ];
}
