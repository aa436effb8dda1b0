import { BackupError, listRestorePoints } from '@flotilla/client';
import type { Listed } from '../backup/catalog.ts';
import type { Destination } from '../backup/destination.ts';
import { type Instant, timeText } from '../backup/periods.ts';
import { instantText } from '../backup/positions.ts';

/** A backup without a readable manifest. Only the names of its points have the cluster's time; its ID does not. */
export type Unusable = Extract<Listed, { state: 'incomplete' | 'unreadable' }> & {
  readonly pointTimes: readonly number[];
};

export async function listUnusable(store: Destination, backups: readonly Listed[]): Promise<Unusable[]> {
  const unusable: Unusable[] = [];
  for (const backup of backups) {
    if ('clusterId' in backup) continue;
    const points = await listRestorePoints(store, backup.id);
    unusable.push({ ...backup, pointTimes: points.map(({ time }) => time) });
  }
  return unusable;
}

/** Fails if the backup may have a later state than `chosen`. Its points count up to `time`, and not at all without one. */
export function checkNotNewer(backup: Unusable, chosen: Instant, time: number | undefined): void {
  const { id, pointTimes } = backup;
  const later = pointTimes.findLast((each) => time !== undefined && chosen.time < each && each <= time);
  const remedy = `To use ${instantText(chosen)} instead, add --id ${chosen.backupId}`;
  if (backup.state === 'unreadable') {
    if (later === undefined && pointTimes.some((each) => each <= chosen.time)) return;
    const has = later === undefined ? 'may have later writes' : `has a restore point of ${timeText(later)}`;
    throw new BackupError(backup.reason, `backup ${id} ${has}, but ${backup.problem}. ${remedy}`);
  }
  if (later === undefined) return;
  throw new BackupError(
    'not-found',
    `backup ${id} has a restore point of ${timeText(later)}, but no manifest: wait if it is still running, or put the manifest back. ${remedy}`,
  );
}
