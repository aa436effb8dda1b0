import { formatDuration } from '@flotilla/base';
import { BackupError, listRestorePoints, readBackupInfo, readBackupPosition } from '@flotilla/client';
import { type Listed, listBackups } from '../backup/catalog.ts';
import type { Destination } from '../backup/destination.ts';
import { type Instant, instantAt, isPoint, listInstants, timeText } from '../backup/periods.ts';
import { checkReadable, instantText, newestOf, positionsAt } from '../backup/positions.ts';
import type { Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import type { Output } from '../output.ts';
import { parseTime } from './parse-time.ts';
import { checkCompared, checkUnusable, listUnusable } from './unusable-backups.ts';

const LATEST = Number.POSITIVE_INFINITY;

interface Choice {
  readonly chosen: Pick<Instant, 'id' | 'backupId' | 'clusterId' | 'time'>;
  /** The value of `--at`. */
  readonly time?: number | undefined;
  readonly warnings: readonly string[];
}

/**
 * Returns the ID of the backup or the restore point that `--id` and `--at` select, and prints its time. It fails if anything
 * that may be newer cannot be read or ordered. Among several clusters, it prefers `liveId`.
 */
export async function chooseSource(
  output: Output,
  store: Destination,
  options: Options,
  liveId?: string,
): Promise<string> {
  const { id, at } = options as Readonly<Record<string, string | undefined>>;
  if (at !== undefined && id?.includes('/point-'))
    throw new CommandFailure('--id names a restore point, which has its own time: omit --at');
  const choice =
    id !== undefined && at === undefined
      ? await named(store, id, liveId)
      : await newestSource(store, id, at, liveId);
  report(output, choice);
  return choice.chosen.id;
}

function laterPointsWarning(end: number, time: number, liveId: string | undefined): string[] {
  if (end <= time) return [];
  // The latest point of a live cluster already lacks the keys that were deleted.
  const flag = liveId === undefined ? '--at latest' : '--at TIME';
  return [
    `restore points continue until ${timeText(end)}: ${flag} uses them, and flotilla backup history finds the time before a delete`,
  ];
}

/** A schedule may back up the replacement of a lost cluster before it is restored. */
function emptyBackupWarning(backups: readonly Listed[], chosen: Instant): string[] {
  const complete = backups.filter((backup) => 'clusterId' in backup);
  const other = complete.findLast(({ clusterId, records }) => clusterId !== chosen.clusterId && records > 0);
  if (other === undefined || complete.find(({ id }) => id === chosen.id)?.records !== 0) return [];
  return [`this backup is empty: to use the last one of cluster ${other.clusterId}, add --id ${other.id}`];
}

async function named(store: Destination, id: string, liveId: string | undefined): Promise<Choice> {
  const { id: backupId, clusterId } = await readBackupInfo(store, id.split('/point-')[0] as string);
  const { time } = await readBackupPosition(store, id);
  const chosen = { id, backupId, clusterId, time };
  if (isPoint(chosen)) return { chosen, warnings: [] };
  const points = await listRestorePoints(store, id).catch((error: unknown) => {
    // A named backup needs no permission to list.
    if (error instanceof BackupError) return [];
    throw error;
  });
  return { chosen, warnings: laterPointsWarning(points.at(-1)?.time ?? 0, time, liveId) };
}

function lastTimeOf(instants: readonly Instant[]): number {
  return instants.reduce((last, { time }) => Math.max(last, time), 0);
}

/** Points are candidates only with `at`. */
export async function newestSource(
  store: Destination,
  id: string | undefined,
  at: string | undefined,
  liveId: string | undefined,
): Promise<Choice> {
  const backups = (await listBackups(store, 'unreadable')).filter(
    (backup) => id === undefined || backup.id === id,
  );
  if (id !== undefined && backups.length === 0)
    throw new BackupError('not-found', `backup ${id} does not exist: see flotilla backup list`);
  // Listed first, because a running archiver stores each point with the complete backup before the incomplete one.
  const unusable = await listUnusable(store, backups);
  const instants = await listInstants(store, backups);
  const time = at === undefined ? undefined : parseTime(at, Date.now(), lastTimeOf(instants));
  const last = instants.findLast(({ clusterId }) => clusterId === liveId) ?? instants.at(-1);
  if (last === undefined) {
    const none = `there is no complete backup in ${store.location}: check the location, or run flotilla backup create`;
    const { reason = 'not-found', problem = none } =
      backups.findLast((backup) => backup.state === 'unreadable') ?? {};
    throw new BackupError(reason, problem);
  }

  const { clusterId } = time === undefined ? last : instantAt(instants, time, liveId);
  const own = instants.filter((instant) => instant.clusterId === clusterId);
  const candidates = time === undefined ? own.filter((instant) => !isPoint(instant)) : own;
  const positions = await positionsAt(store, candidates, time ?? LATEST);
  const chosen = newestOf(positions);
  await checkReadable(store, candidates, chosen);
  checkCompared(positions, chosen);
  const warnings = checkUnusable(unusable, own, chosen, time);
  if (time === undefined) {
    const end = Math.max(
      lastTimeOf(own.filter(isPoint)),
      ...unusable.map((each) => each.pointTimes.at(-1) ?? 0),
    );
    warnings.push(...laterPointsWarning(end, chosen.time, liveId), ...emptyBackupWarning(backups, chosen));
  }
  return { chosen, time, warnings };
}

function report(output: Output, { chosen, time, warnings }: Choice): void {
  const { id, clusterId } = chosen;
  if (output.json) {
    // Without `--at`, only a warning is reported, because earlier releases left standard error empty.
    if (time !== undefined || warnings.length > 0)
      output.note(JSON.stringify({ event: 'chosen', id, time: chosen.time, clusterId, warnings }));
    return;
  }
  const age =
    time === undefined || time === LATEST
      ? `${formatDuration(Math.max(0, Date.now() - chosen.time))} ago`
      : `${formatDuration(time - chosen.time)} before the given time`;
  output.note(`using ${instantText(chosen)}, ${age}, from cluster ${clusterId}`);
  for (const warning of warnings) output.note(`warning: ${warning}`);
}
