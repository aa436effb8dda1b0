import { must } from '@flotilla/base';
import { readBackupInfo } from '../../backup/backup-info.ts';
import { backupsOf } from '../../backup/points/point-chain.ts';
import type { RestoreSource } from '../../backup/ports.ts';
import { refusal } from '../../backup/restore-target.ts';
import { lastPeriodOf } from '../../backup/succession/period.ts';
import { SuccessionRecords } from '../../backup/succession/records.ts';
import { mayBeReplaced, replacementText, stateOf } from '../../backup/succession/state.ts';
import type { StandbyCluster } from '../cluster.ts';
import { nameOf } from '../point-feed.ts';
import type { FollowStandbyOptions } from '../types.ts';

/** Keeps a resync from replacing a cluster's data with that of a wrong or outdated destination. */

const SUCCESSOR_ADVICE = 'name the destination of the new primary, once its archiver has completed a backup';

/** The point must be of the same primary, of a recorded successor, or of the cluster that the operator has named. */
export async function checkPrimary(
  { core, marker }: StandbyCluster,
  pointId: string,
  options: FollowStandbyOptions,
): Promise<void> {
  const { from, verifyKey, resync } = options;
  const { role, sourceClusterId, point } = must(marker, 'a closed cluster');
  const { clusterId, time } = await readBackupInfo(from, nameOf(pointId).backupId);
  if (clusterId === core.clusterId)
    throw refusal(
      'same-cluster',
      `the latest restore point is of this cluster itself, so nothing was deleted: ${SUCCESSOR_ADVICE}`,
    );
  const backups = (await backupsOf(from)).filter((each) => each.clusterId === clusterId && each.time <= time);
  const entries = await new SuccessionRecords(from, clusterId, { verifyKey, ownId: core.clusterId }).read();
  const state = stateOf(entries, await lastPeriodOf(from, backups));
  if (mayBeReplaced(state))
    throw refusal(
      'source-replaced',
      `${replacementText(clusterId, state)}, so nothing was deleted: ${SUCCESSOR_ADVICE}`,
    );
  if (resync?.primaryId === clusterId) return;
  const found = `the latest restore point is of cluster ${clusterId}`;
  if (resync?.primaryId !== undefined)
    throw refusal(
      'unrelated-source',
      `${found}, not of ${resync.primaryId}, so nothing was deleted: check the destination and --primary`,
    );
  const [formerId, since] = role === 'demoted' ? [core.clusterId, point?.time ?? 0] : [sourceClusterId, 0];
  if (await leadsTo(formerId, since, clusterId, options)) return;
  throw refusal(
    'unrelated-source',
    `${found}, which is not recorded as a successor of cluster ${formerId}, so nothing was deleted: check the destination and the endpoints. If they are right, name the destination of the former primary with --former, or add --primary ${clusterId}`,
  );
}

/** Whether two clusters are the same, or takeovers since a given time lead from one to the other. */
async function leadsTo(
  formerId: string,
  since: number,
  wantedId: string,
  { from, verifyKey, resync }: FollowStandbyOptions,
): Promise<boolean> {
  const reached = new Set([formerId]);
  for (const clusterId of reached) {
    if (clusterId === wantedId) return true;
    for (const store of resync?.former === undefined ? [from] : [resync.former, from]) {
      const entries = await new SuccessionRecords(store, clusterId, { verifyKey }).read();
      const state = stateOf(entries, { since });
      if (state.kind === 'replaced') reached.add(state.takeover.successorId);
    }
  }
  return false;
}

/** The clock of a cluster that the operator has named may be unrelated to that of the former primary. */
export function checkNotOlder(
  { marker }: StandbyCluster,
  { backupId, clusterId }: RestoreSource,
  { resync }: FollowStandbyOptions,
): void {
  const { sourceClusterId, point } = must(marker, 'a closed cluster');
  if (point === undefined || (clusterId !== sourceClusterId && resync?.primaryId === clusterId)) return;
  if (nameOf(backupId).time >= point.time) return;
  throw refusal(
    'older-source',
    `the latest restore point, ${backupId}, is older than ${point.id}, which this cluster has applied, so nothing was deleted: check the destination, or wait for the primary's next full backup`,
  );
}
