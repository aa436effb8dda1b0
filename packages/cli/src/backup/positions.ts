import { BackupError, LOG_TIME_SKEW_MS, readBackupPosition } from '@flotilla/client';
import type { Destination } from './destination.ts';
import { type Instant, isPoint, timeText } from './periods.ts';

/** Orders the backups and points of one cluster by the revisions and the log time in their files (decision 141). */

export interface Positioned extends Instant {
  /** Absent if the file of a point is unreadable. The time is then that of its name. */
  readonly revisions?: readonly number[];
  /** Why the file is unreadable. */
  readonly error?: BackupError;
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
    if (!(error instanceof BackupError)) throw error;
    return { ...instant, error };
  }
}

/**
 * Searches a backup and its points by the times in their files, because release 0.4.0 named points by the archiver's clock. It
 * starts with the two whose names surround the time, which normally suffice.
 */
async function searchChain(
  store: Destination,
  chain: readonly Instant[],
  time: number,
): Promise<Positioned | undefined> {
  const named = chain.findLastIndex((instant) => instant.time <= time);
  let found: Positioned | undefined;
  for (let [low, high] = [0, named < 0 ? 0 : chain.length]; low < high; ) {
    const at = [named, named + 1].find((each) => low <= each && each < high) ?? (low + high) >>> 1;
    const position = await withPosition(store, chain[at] as Instant);
    if (position.time <= time) [found, low] = [position, at + 1];
    else high = at;
  }
  return found;
}

/** Returns the last instant of each backup at or before a time. */
export async function positionsAt(
  store: Destination,
  instants: readonly Instant[],
  time: number,
): Promise<Positioned[]> {
  const positions: Positioned[] = [];
  for (const chain of Map.groupBy(instants, ({ backupId }) => backupId).values()) {
    const found = await searchChain(store, chain, time);
    if (found !== undefined) positions.push(found);
  }
  return positions;
}

/** Fails if the file of `chosen` is unreadable, and names the last instant of its backup that is not. */
export async function checkReadable(
  store: Destination,
  instants: readonly Instant[],
  chosen: Positioned,
): Promise<void> {
  const { error } = chosen;
  if (error === undefined) return;
  if (error.reason === 'storage') throw error;
  const earlier = instants.slice(
    0,
    instants.findIndex(({ id }) => id === chosen.id),
  );
  for (const instant of earlier.reverse()) {
    if (instant.backupId !== chosen.backupId || instant.isBroken) continue;
    const found = await withPosition(store, instant);
    if (found.error?.reason === 'storage') break;
    if (found.error === undefined)
      throw new BackupError(
        error.reason,
        `${error.message}. To use ${instantText(found)} instead, replace --at with --id ${found.id}`,
      );
  }
  throw error;
}

function isIntact({ isBroken, revisions }: Positioned): boolean {
  return !isBroken && revisions !== undefined;
}

export function instantText(instant: Pick<Instant, 'id' | 'backupId' | 'time'>): string {
  return `the ${isPoint(instant) ? 'restore point' : 'backup'} of ${timeText(instant.time)}`;
}

/**
 * Returns the instant that has the writes of all others; there must be at least one. If the latest is unreadable, it is returned.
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
