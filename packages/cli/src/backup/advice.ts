import type { ClusterStatus, Db, StatusProblem } from '@flotilla/client';

/** Reports a cluster that can hold data and has no backup. A restored cluster has a new config, and so has none. */
export async function backupAdvice(
  { admin }: Db,
  { isDev, health, groups }: ClusterStatus,
): Promise<StatusProblem[]> {
  if (isDev === true || health === 'unavailable' || groups.every(({ gid }) => gid === 0)) return [];
  // The other findings do not depend on the controller.
  const config = await admin.config().catch(() => undefined);
  if (config === undefined || config.extensions?.lastBackup !== undefined) return [];
  return [
    {
      severity: 'advice',
      what: 'the cluster has never been backed up',
      evidence: 'replicas do not protect against a mistaken delete or the loss of all stores',
      next: 'record restore points, or schedule flotilla backup create',
      command: 'flotilla backup follow DEST',
    },
  ];
}
