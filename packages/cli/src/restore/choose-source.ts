import { formatDuration } from '@flotilla/base';
import { BackupError, listRestorePoints, readBackupInfo } from '@flotilla/client';
import { latestBackupId, listBackups, startTime } from '../backup/catalog.ts';
import type { Destination } from '../backup/destination.ts';
import { instantAt, isPoint, listInstants, timeText } from '../backup/periods.ts';
import type { Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import type { Output } from '../output.ts';
import { parseTime } from './parse-time.ts';

/** Returns the ID of the backup or the restore point that `--id` and `--at` select. Among several clusters, it prefers `liveId`. */
export async function chooseSource(
  output: Output,
  store: Destination,
  options: Options,
  liveId?: string,
): Promise<string> {
  const { id, at } = options as Readonly<Record<string, string | undefined>>;
  if (at === undefined) return id ?? latestBackup(output, store, liveId);
  if (id?.includes('/point-'))
    throw new CommandFailure('--id names a restore point, which has its own time: omit --at');
  const time = parseTime(at, Date.now());
  const backups = (await listBackups(store)).filter((backup) => id === undefined || backup.id === id);
  if (id !== undefined && backups.length === 0)
    throw new BackupError('not-found', `backup ${id} does not exist: see flotilla backup list`);
  const newest = backups.findLast((backup) => backup.state !== 'incomplete' && startTime(backup.id) <= time);
  if (newest?.state === 'unreadable')
    throw new BackupError('damaged', `${newest.problem}. --id limits --at to the points of one backup`);
  const chosen = instantAt(await listInstants(store, backups), time, liveId);
  const age = Number.isFinite(time)
    ? `${formatDuration(time - chosen.time)} before the given time`
    : `${formatDuration(Math.max(0, Date.now() - chosen.time))} ago`;
  output.note(
    output.json
      ? JSON.stringify({ event: 'chosen', id: chosen.id, time: chosen.time, clusterId: chosen.clusterId })
      : `using the ${isPoint(chosen) ? 'restore point' : 'backup'} of ${timeText(chosen.time)}, ${age}, from cluster ${chosen.clusterId}`,
  );
  return chosen.id;
}

async function latestBackup(output: Output, store: Destination, liveId: string | undefined): Promise<string> {
  let id = await latestBackupId(store);
  if (liveId !== undefined && (await readBackupInfo(store, id)).clusterId !== liveId) {
    // An unreadable backup may be this cluster's, and is never a reason to choose an older one.
    const backups = await listBackups(store);
    const own = backups.findLast((each) => 'clusterId' in each && each.clusterId === liveId);
    if (own !== undefined)
      id = (backups.findLast((each) => each.state === 'unreadable' && each.id > own.id) ?? own).id;
  }
  const last = output.json ? undefined : (await listRestorePoints(store, id)).at(-1);
  if (last !== undefined)
    output.note(
      `warning: restore points continue this backup until ${timeText(last.time)}: --at TIME uses them, and flotilla backup history finds the time before a delete`,
    );
  return id;
}
