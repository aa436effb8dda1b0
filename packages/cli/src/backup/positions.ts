import { BackupError, LOG_TIME_SKEW_MS, readBackupPosition } from '@flotilla/client';
import type { Destination } from './destination.ts';
import { type Instant, isPoint, timeText } from './periods.ts';

/** Orders the backups and points of one cluster by the revisions and the log time in their files (decision 141). */

export interface Positioned extends Instant {
  /** Absent if the file of a point is unreadable. The time is then that of its name. */
  readonly revisions?: readonly number[];
}

/**
 * Whether a backup has all revisions of an earlier one. A clone shares the cluster ID, so times do not show that one backup
 * continues another. After a doubling, the lower half of a shard has its number and its revision.
 */
export function continues(later: readonly number[] = [], earlier: readonly number[] = []): boolean {
  return earlier.every((revision, shard) => (later[shard] ?? -1) >= revision);
}

async function withPosition(store: Destination, instant: Instant): Promise<Positioned> {
  try {
    return { ...instant, ...(await readBackupPosition(store, instant.id)) };
  } catch (error) {
    if (!(error instanceof BackupError) || error.reason === 'storage') throw error;
    return instant;
  }
}

/** Returns the last instant of each backup at or before a time. The files on both sides of the time must agree with their names. */
export async function positionsAt(
  store: Destination,
  instants: readonly Instant[],
  time: number,
): Promise<Positioned[]> {
  const read = async (named: Instant): Promise<Positioned> => {
    const found = await withPosition(store, named);
    if (found.time <= time === named.time <= time) return found;
    throw new BackupError(
      'not-found',
      `the archiver's clock was wrong: the restore point listed at ${timeText(named.time)} has the cluster's state of ${timeText(found.time)}. ` +
        `Select a point by the name of its file instead of --at, like --id ${named.id}`,
    );
  };
  const positions: Positioned[] = [];
  for (const chain of Map.groupBy(instants, ({ backupId }) => backupId).values()) {
    const at = chain.findLastIndex((instant) => instant.time <= time);
    const [last, next] = [chain[at], chain[at + 1]];
    if (last === undefined) continue;
    positions.push(await read(last));
    if (next !== undefined) await read(next);
  }
  return positions;
}

function isIntact({ isBroken, revisions }: Positioned): boolean {
  return !isBroken && revisions !== undefined;
}

export function instantText(instant: Pick<Instant, 'id' | 'backupId' | 'time'>): string {
  return `the ${isPoint(instant) ? 'restore point' : 'backup'} of ${timeText(instant.time)}`;
}

/**
 * Returns the instant that has the writes of all others; there must be at least one. If the latest is unreadable, it is returned,
 * and fails when it is opened.
 */
export function newestOf(positions: readonly Positioned[]): Positioned {
  const ordered = positions
    .toSorted((left, right) => left.time - right.time || Number(isIntact(left)) - Number(isIntact(right)))
    .reverse();
  const latest = ordered[0] as Positioned;
  const aheadOf = ({ revisions }: Positioned): Positioned | undefined =>
    ordered.find((other) => !continues(revisions, other.revisions));
  const ahead = aheadOf(latest);
  if (ahead === undefined || latest.revisions === undefined) return latest;
  const newest = ordered.find(
    (each) => latest.time - each.time <= LOG_TIME_SKEW_MS && aheadOf(each) === undefined,
  );
  if (newest !== undefined) return newest;
  throw new BackupError(
    'not-found',
    `${instantText(ahead)} has writes that ${instantText(latest)} lacks, so the cluster was cloned or has lost writes: ` +
      `add --id ${ahead.backupId} or --id ${latest.backupId}, or move the unwanted backups to another destination`,
  );
}
