import { CommandFailure, ExitCode } from '../failure.ts';
import { chainOf, type Listed } from './catalog.ts';
import type { Destination } from './destination.ts';

/** An incomplete backup counts as in progress until nothing has been written to it for this long. */
export const ABANDONED_AFTER_MS: number = 24 * 3_600_000;

/** The time at which a backup started. Its directory exists briefly before its first file. */
function startTime(id: string): number {
  return Date.parse(id.replace(/^(....)(..)(..)T(..)(..)(.{6}Z).*/, '$1-$2-$3T$4:$5:$6'));
}

/**
 * Chooses the backups to remove. It keeps the newest `keep` complete backups of each cluster, the backups in progress,
 * and all that these depend on. A backup precedes its base in the result, so an interrupted prune breaks no chain.
 */
export function planPrune(backups: readonly Listed[], keep: number, now: number): Listed[] {
  const kept = new Set<Listed>();
  const counts = new Map<string, number>();
  for (const backup of backups.toReversed()) {
    if (backup.state === 'unreadable') {
      throw new CommandFailure(
        `nothing was pruned, because backup ${backup.id} may depend on any other. ` +
          `Repair or delete its directory first: ${backup.problem}`,
        ExitCode.refused,
        'FLOTILLA_BACKUP',
      );
    }
    if (backup.state === 'incomplete') {
      if (now - Math.max(backup.modifiedAt, startTime(backup.id)) > ABANDONED_AFTER_MS) continue;
    } else if (startTime(backup.id) <= now) {
      // A backup from a clock that was ahead is kept without counting. Otherwise it would displace all later ones.
      const count = counts.get(backup.clusterId) ?? 0;
      if (count >= keep) continue;
      if (backup.state === 'complete') counts.set(backup.clusterId, count + 1);
    }
    for (const needed of chainOf(backup, backups)) kept.add(needed);
  }
  // Ordered by depth and not by ID, because the clocks of the machines that took the backups may differ.
  return backups
    .filter((backup) => !kept.has(backup))
    .map((backup) => ({ backup, depth: chainOf(backup, backups).length }))
    .sort((left, right) => right.depth - left.depth)
    .map(({ backup }) => backup);
}

/** Deletes the manifest first, so that a partly removed backup is never taken for a complete one. */
export async function removeBackup(store: Destination, id: string): Promise<void> {
  await store.delete(`${id}/manifest.json`);
  await store.deleteDirectory(id);
}
