import { must } from '@flotilla/base';
import {
  BackupError,
  type BackupInfo,
  backupStartTime,
  LOG_TIME_SKEW_MS,
  openBackup,
  readBackupPosition,
} from '@flotilla/client';
import { CommandFailure, ExitCode } from '../failure.ts';
import type { Output } from '../output.ts';
import { LoggedProgress } from '../text/logged-progress.ts';
import { chainOf, type Listed } from './catalog.ts';
import type { Destination } from './destination.ts';
import { forksOf, type Instant, isPoint, listInstants } from './periods.ts';
import { continues } from './positions.ts';

/** An incomplete backup counts as in progress until nothing has been written to it for this long. */
export const ABANDONED_AFTER_MS: number = 24 * 3_600_000;

/** The last instant of each backup that has a manifest, by ID: its last restore point, or the backup itself. */
type Ends = ReadonlyMap<string, { readonly time: number; readonly revisions: readonly number[] }>;

interface PrunePlan {
  /** A backup precedes its base, so an interrupted prune breaks no chain. */
  readonly removed: readonly Listed[];
  /** The IDs of the kept backups that take the place of the removed ones. */
  readonly successors: ReadonlySet<string>;
  /** The IDs of the backups that are kept only because later ones lack some of their writes. */
  readonly diverged: readonly string[];
}

async function readEnds(store: Destination, instants: readonly Instant[]): Promise<Ends> {
  const ends = new Map<string, { time: number; revisions: number[] }>();
  for (const instant of instants.toReversed()) {
    const { id, backupId, isBroken } = instant;
    if (ends.has(backupId) || (isBroken && isPoint(instant))) continue;
    try {
      ends.set(backupId, await readBackupPosition(store, id));
    } catch (error) {
      if (!(error instanceof BackupError) || error.reason !== 'damaged' || !isPoint(instant)) throw error;
    }
  }
  return ends;
}

/**
 * Returns each backup whose last writes are missing at the start of the next one, with the ID of that one. Later revisions do not
 * show the loss once the cluster has written as much again, so both must stay.
 */
async function readLosses(
  store: Destination,
  instants: readonly Instant[],
  ends: Ends,
): Promise<Map<string, string>> {
  const backups = instants.filter((each) => !isPoint(each));
  const losses = new Map<string, string>();
  for (const { id, clusterId } of backups) {
    const end = must(ends.get(id), 'the end of a backup');
    const next = backups.find(
      (each) => each.clusterId === clusterId && each.time > end.time + LOG_TIME_SKEW_MS,
    );
    if (next !== undefined && !continues((await readBackupPosition(store, next.id)).revisions, end.revisions))
      losses.set(id, next.id);
  }
  return losses;
}

/** Plans a prune from the files of a destination. */
export async function readPrunePlan(
  store: Destination,
  backups: readonly Listed[],
  keep: number,
  keepForMs: number | undefined,
): Promise<PrunePlan> {
  const instants = await listInstants(store, backups);
  const ends = await readEnds(store, instants);
  // Time has passed only if both this machine and the cluster say so.
  const now = Math.min(Date.now(), Math.max(0, ...Array.from(ends.values(), ({ time }) => time)));
  const since = keepForMs === undefined ? undefined : now - keepForMs;
  // Release 0.4.0 named points by the archiver's clock, so what either time needs is kept.
  const lasts = new Set(new Map(instants.map((each) => [each.backupId, each])).values());
  const corrected = instants.map((each) => {
    const end = ends.get(each.backupId)?.time ?? each.time;
    return lasts.has(each) || each.time > end ? { ...each, time: end } : each;
  });
  const forked = forksOf(instants).flatMap((pair) => pair.map(({ id }) => id));
  const losses = await readLosses(store, instants, ends);
  const retained = new Set([
    ...retainedBackups(instants, since),
    ...retainedBackups(corrected, since),
    ...forked,
    ...[...losses].flat(),
  ]);
  const plan = planPrune(backups, ends, keep, now, retained);
  return { ...plan, diverged: [...new Set([...plan.diverged, ...forked, ...losses.keys()])] };
}

/**
 * Returns the backups that are needed to restore each cluster to any time from `since` on. The one with a cluster's newest
 * point is always among them, because an archiver may still append to it.
 */
export function retainedBackups(instants: readonly Instant[], since: number | undefined): Set<string> {
  const ordered = instants.filter(({ isBroken }) => !isBroken).sort((left, right) => left.time - right.time);
  const needed = [...Map.groupBy(ordered, ({ clusterId }) => clusterId).values()].flatMap((own) => {
    const first = since === undefined ? own.length : own.findLastIndex(({ time }) => time <= since);
    return [own.findLast(isPoint), ...own.slice(Math.max(0, first))];
  });
  return new Set(needed.flatMap((instant) => instant?.backupId ?? []));
}

/**
 * Chooses the backups to remove: those that `keep` complete backups of their cluster continue, and abandoned ones that a
 * complete backup follows. The bases of all others are kept, and so is every backup in `retained`.
 */
export function planPrune(
  backups: readonly Listed[],
  ends: Ends,
  keep: number,
  now: number,
  retained: ReadonlySet<string> = new Set(),
): PrunePlan {
  const kept = new Set<Listed>();
  /** Newest first. */
  const counted: BackupInfo[] = [];
  const successorOf = new Map<Listed, string>();
  const diverged: string[] = [];
  for (const backup of backups.toReversed()) {
    if (backup.state === 'unreadable') {
      throw new CommandFailure(
        `nothing was pruned, because backup ${backup.id} may depend on any other. ` +
          `Repair or delete its directory first: ${backup.problem}`,
        ExitCode.refused,
        'FLOTILLA_BACKUP',
      );
    }
    let successor: BackupInfo | undefined;
    if (backup.state === 'incomplete') {
      if (now - Math.max(backup.modifiedAt, backupStartTime(backup.id)) > ABANDONED_AFTER_MS)
        successor = counted[0];
    } else {
      const end = ends.get(backup.id);
      const later = counted.filter(({ clusterId }) => clusterId === backup.clusterId);
      const continuing = later.filter(({ id }) => continues(ends.get(id)?.revisions, end?.revisions));
      // A backup that was taken between the points of this one is expected to lack the later points.
      const afterEnd = later.filter(({ id }) => (ends.get(id)?.time ?? 0) >= (end?.time ?? 0));
      if (continuing.length >= keep && !retained.has(backup.id)) successor = continuing[0];
      else {
        if (afterEnd.length >= keep && continuing.length < keep) diverged.push(backup.id);
        if (backup.state === 'complete') counted.push(backup);
      }
    }
    if (successor === undefined) for (const needed of chainOf(backup, backups)) kept.add(needed);
    else successorOf.set(backup, successor.id);
  }
  // Ordered by depth and not by ID, because the clocks of the machines that took the backups may differ.
  const removed = backups
    .filter((backup) => !kept.has(backup))
    .map((backup) => ({ backup, depth: chainOf(backup, backups).length }))
    .sort((left, right) => right.depth - left.depth)
    .map(({ backup }) => backup);
  return {
    removed,
    successors: new Set(removed.flatMap((backup) => successorOf.get(backup) ?? [])),
    diverged,
  };
}

/** Verifies the backup that remains. A manifest does not show that the files of its backup are still intact. */
export async function verifySuccessor(store: Destination, id: string, output: Output): Promise<void> {
  const progress = new LoggedProgress(output, 'verifying');
  try {
    await openBackup(store, id, {
      onProgress: ({ records, totalRecords }) => progress.update(records, totalRecords, records),
    });
  } catch (error) {
    if (!(error instanceof BackupError) || error.reason === 'storage') throw error;
    throw new CommandFailure(
      `nothing was pruned, because backup ${id} cannot be restored. Take a full backup first: ${error.message}`,
      ExitCode.refused,
      'FLOTILLA_BACKUP',
    );
  } finally {
    progress.clear();
  }
}

/** Deletes the manifest first, so that a partly removed backup is never taken for a complete one. */
export async function removeBackup(store: Destination, id: string): Promise<void> {
  await store.delete(`${id}/manifest.json`);
  await store.deleteDirectory(id);
}
