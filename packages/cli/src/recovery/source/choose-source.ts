import { formatDuration } from '@flotilla/base';
import { BackupError, listRestorePoints, readBackupInfo, readBackupPosition } from '@flotilla/client';
import { describeBackup } from '@flotilla/client/internal/backups';
import {
  checkInTimeline,
  endOf,
  type Instant,
  instantText,
  isPoint,
  LATEST,
  type RecordedTakeover,
  readModel,
  select,
  takeoverText,
  timeText,
} from '@flotilla/client/internal/timelines';
import { CommandFailure } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import type { Destination } from '../destination/destination.ts';
import { parseTime } from './parse-time.ts';
import type { SourceSelection } from './source-flags.ts';

export interface SourceOptions {
  /** The cluster that will receive the keys. Its own timelines are preferred. */
  readonly liveId?: string | undefined;
  readonly verifyKey?: Uint8Array | undefined;
  /** Fails if the ancestry of the chosen backup is unusable. Its records can be restored without it. */
  readonly needsAncestry?: boolean;
}

interface Choice {
  readonly chosen: Pick<Instant, 'id' | 'backupId' | 'clusterId' | 'time'>;
  /** The value of `--at`. */
  readonly time?: number | undefined;
  readonly warnings: readonly string[];
  /** The last takeover by its cluster. */
  readonly takeover?: RecordedTakeover | undefined;
}

/** Returns the ID of the backup or the restore point that `--id`, `--at` and `--timeline` select, and prints its time. */
export async function chooseSource(
  output: Output,
  store: Destination,
  options: SourceSelection,
  source: SourceOptions = {},
): Promise<string> {
  const { id, at, timeline } = options;
  if (at !== undefined && id?.includes('/point-'))
    throw new CommandFailure('--id names a restore point, which has its own time: omit --at');
  const choice =
    id !== undefined && at === undefined
      ? await named(store, id, timeline, source)
      : await selected(store, options, source);
  report(output, choice);
  if (source.needsAncestry === true) {
    const { ancestry } = await describeBackup(store, choice.chosen.backupId, source.verifyKey);
    if (ancestry instanceof BackupError) throw ancestry;
  }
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

async function named(
  store: Destination,
  id: string,
  timeline: string | undefined,
  { liveId, verifyKey }: SourceOptions,
): Promise<Choice> {
  if (timeline !== undefined)
    checkInTimeline(await readModel(store, { storageErrors: 'unreadable', verifyKey }), id, timeline);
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

async function selected(
  store: Destination,
  { id, at, timeline }: SourceSelection,
  { liveId, verifyKey }: SourceOptions,
): Promise<Choice> {
  const model = await readModel(store, { storageErrors: 'unreadable', verifyKey });
  const lastTime = Math.max(0, ...model.timelines.map(({ chains }) => endOf(chains).time));
  const time = at === undefined ? undefined : parseTime(at, Date.now(), lastTime);
  const { chosen, pointsUntil, warnings } = select(model, { time, backupId: id, timeline, liveId });
  const takeover = model.takeovers.findLast(
    ({ clusterId, point }) => clusterId === chosen.clusterId && (point?.time ?? 0) <= chosen.time,
  );
  if (time === undefined)
    return {
      chosen,
      takeover,
      warnings: [...warnings, ...laterPointsWarning(pointsUntil, chosen.time, liveId)],
    };
  // The model has only the name of most points, which version 0.4.0 took from the archiver's clock.
  const actual = chosen.position === undefined ? await readBackupPosition(store, chosen.id) : chosen;
  if (actual.time === chosen.time) return { chosen, time, takeover, warnings };
  throw new BackupError(
    'not-found',
    `a wrong clock has named ${instantText(chosen)}, which was taken at ${timeText(actual.time)}. To use it, replace --at with --id ${chosen.id}`,
  );
}

function report(output: Output, { chosen, time, takeover, warnings }: Choice): void {
  const { id, clusterId } = chosen;
  if (output.json) {
    // Without `--at`, only a warning is reported, because earlier releases left standard error empty.
    if (time !== undefined || warnings.length > 0)
      output.note(JSON.stringify({ event: 'chosen', id, time: chosen.time, clusterId, takeover, warnings }));
    return;
  }
  const age =
    time === undefined || time === LATEST
      ? `${formatDuration(Math.max(0, Date.now() - chosen.time))} ago`
      : `${formatDuration(time - chosen.time)} before the given time`;
  output.note(`using ${instantText(chosen)}, ${age}, from cluster ${clusterId}`);
  if (takeover !== undefined) output.note(takeoverText(takeover));
  for (const warning of warnings) output.note(`warning: ${warning}`);
}
