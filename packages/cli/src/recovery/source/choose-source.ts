import { formatDuration } from '@flotilla/base';
import { BackupError, readBackupInfo, readBackupPosition } from '@flotilla/client';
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
  /** The running cluster that will receive the keys. Its own timelines are preferred. */
  readonly liveId?: string | undefined;
  readonly verifyKey?: Uint8Array | undefined;
  /** Requires `--at` or `--id` if there are restore points. The refusal ends with this text. */
  readonly historyAdvice?: string | undefined;
}

interface Choice {
  readonly chosen: Pick<Instant, 'id' | 'backupId' | 'clusterId' | 'time'>;
  /** The value of `--at`. */
  readonly time?: number | undefined;
  readonly warnings: readonly string[];
  /** The last takeover by its cluster. */
  readonly takeover?: RecordedTakeover | undefined;
  /** The last backup if `chosen` is a point, and otherwise the last point. Only without `--id` and `--at`. */
  readonly counterpart?: Instant | undefined;
}

/**
 * Returns the ID of the backup or the restore point that `--id`, `--at` and `--timeline` select, and prints its time.
 * Without them, that is the latest state.
 */
export async function chooseSource(
  output: Output,
  store: Destination,
  options: SourceSelection,
  source: SourceOptions = {},
): Promise<string> {
  const choice = await choose(store, options, source);
  report(output, choice);
  return choice.chosen.id;
}

/**
 * Returns the IDs that `backup verify` reads. Without `--id` and `--at`, they cover the last backup and the last point,
 * so that neither a manual backup nor the archiver hides a fault of the other. It also checks their ancestries, which a
 * restore does not need.
 */
export async function chooseForVerification(
  output: Output,
  store: Destination,
  options: SourceSelection,
  verifyKey: Uint8Array | undefined,
): Promise<string[]> {
  const choice = await choose(store, options, { verifyKey });
  report(output, choice);
  const { chosen, counterpart = chosen } = choice;
  const instants = counterpart.backupId === chosen.backupId ? [chosen] : [chosen, counterpart];
  for (const { backupId } of instants) {
    const { ancestry } = await describeBackup(store, backupId, verifyKey);
    if (ancestry instanceof BackupError) throw ancestry;
  }
  return instants.map(({ id }) => id);
}

function choose(store: Destination, options: SourceSelection, source: SourceOptions): Promise<Choice> {
  const { id, at, timeline } = options;
  if (at !== undefined && id?.includes('/point-'))
    throw new CommandFailure('--id names a restore point, which has its own time: omit --at');
  return id !== undefined && at === undefined
    ? named(store, id, timeline, source)
    : selected(store, options, source);
}

async function named(
  store: Destination,
  id: string,
  timeline: string | undefined,
  { verifyKey }: SourceOptions,
): Promise<Choice> {
  if (timeline !== undefined)
    checkInTimeline(await readModel(store, { storageErrors: 'unreadable', verifyKey }), id, timeline);
  const { id: backupId, clusterId } = await readBackupInfo(store, id.split('/point-')[0] as string);
  const { time } = await readBackupPosition(store, id);
  return { chosen: { id, backupId, clusterId, time }, warnings: [] };
}

async function selected(
  store: Destination,
  { id, at, timeline }: SourceSelection,
  { liveId, verifyKey, historyAdvice }: SourceOptions,
): Promise<Choice> {
  const model = await readModel(store, { storageErrors: 'unreadable', verifyKey });
  const lastTime = Math.max(0, ...model.timelines.map(({ chains }) => endOf(chains).time));
  const time = at === undefined ? undefined : parseTime(at, Date.now(), lastTime);
  const { chosen, lastBackup, lastPoint, warnings } = select(model, { time, backupId: id, timeline, liveId });
  // The latest point of a running cluster already lacks the deleted keys, and a backup may have outdated values.
  if (time === undefined && historyAdvice !== undefined && lastPoint !== undefined)
    throw new CommandFailure(
      `restore --prefix needs a time, because the destination has restore points until ${timeText(lastPoint.time)}: add --at TIME, or --at latest for the last state. ${historyAdvice}`,
    );
  const takeover = model.takeovers.findLast(
    ({ clusterId, point }) => clusterId === chosen.clusterId && (point?.time ?? 0) <= chosen.time,
  );
  if (time === undefined)
    return { chosen, takeover, warnings, counterpart: isPoint(chosen) ? lastBackup : lastPoint };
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
    // The result of the command has the ID, so the default choice needs no event.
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
