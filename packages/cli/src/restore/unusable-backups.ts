import { BackupError, backupStartTime, isLongBefore, listRestorePoints } from '@flotilla/client';
import type { Listed } from '../backup/catalog.ts';
import type { Destination } from '../backup/destination.ts';
import { type Instant, timeText } from '../backup/periods.ts';
import { instantText, type Positioned } from '../backup/positions.ts';

/** A backup without a readable manifest. Only the names of its points have the cluster's time; its ID does not. */
export type Unusable = Extract<Listed, { state: 'incomplete' | 'unreadable' }> & {
  readonly pointTimes: readonly number[];
};

export async function listUnusable(store: Destination, backups: readonly Listed[]): Promise<Unusable[]> {
  const unusable: Unusable[] = [];
  for (const backup of backups) {
    if ('clusterId' in backup) continue;
    const points = await listRestorePoints(store, backup.id).catch((error: unknown) => {
      // A directory that denies access cannot be listed either.
      if (error instanceof BackupError && backup.state === 'unreadable' && backup.reason === 'storage')
        return [];
      throw error;
    });
    unusable.push({ ...backup, pointTimes: points.map(({ time }) => time) });
  }
  return unusable;
}

function remedy(chosen: Instant): string {
  return `To use ${instantText(chosen)} instead, add --id ${chosen.backupId}`;
}

/** Whether `chosen` is the state at `time` as exactly as its chain records it, whatever other backups exist. */
function covers(instants: readonly Instant[], chosen: Instant, time: number | undefined): boolean {
  // A backup counts as following a gap.
  const next = instants[instants.findIndex(({ id }) => id === chosen.id) + 1];
  return time !== undefined && (chosen.time === time || (next?.followsGap === false && !next.isBroken));
}

/**
 * Fails if a backup may have a later state than `chosen`, and otherwise returns warnings. Points count up to `time`, and not at
 * all without one.
 */
export function checkUnusable(
  backups: readonly Unusable[],
  instants: readonly Instant[],
  chosen: Instant,
  time: number | undefined,
): string[] {
  const isCovered = covers(instants, chosen, time);
  return backups.flatMap((backup) => {
    const { id, pointTimes } = backup;
    const later = pointTimes.findLast((each) => time !== undefined && chosen.time < each && each <= time);
    const has = later === undefined ? 'may have later writes' : `has a restore point of ${timeText(later)}`;
    if (backup.state === 'incomplete') {
      const problem = `backup ${id} ${has}, but no manifest: wait if it is still running, or put the manifest back`;
      if (later !== undefined) throw new BackupError('not-found', `${problem}. ${remedy(chosen)}`);
      if (isCovered || id < chosen.backupId) return [];
      return `backup ${id} was skipped, because it is still running, has failed, or has lost its manifest`;
    }
    const [first] = pointTimes;
    const isOlder = first === undefined ? isLongBefore(backupStartTime(id), chosen) : first <= chosen.time;
    if (later === undefined && (isOlder || isCovered))
      return `backup ${id} was skipped, because it is unreadable: ${backup.problem}`;
    throw new BackupError(
      backup.reason,
      `backup ${id} ${has}, but is unreadable: ${backup.problem}. ${remedy(chosen)}`,
    );
  });
}

/** Fails if the store did not return the revisions of a candidate, unless that is much older than `chosen`. */
export function checkCompared(positions: readonly Positioned[], chosen: Instant): void {
  for (const { backupId, time, error } of positions) {
    if (error?.reason !== 'storage' || isLongBefore(time, chosen)) continue;
    throw new BackupError(
      'storage',
      `backup ${backupId} may have later writes, but is unreadable: ${error.message}. ${remedy(chosen)}`,
    );
  }
}
