import { BackupError } from '@flotilla/client';
import { namesQueue, queuePrefixOf } from '@flotilla/client/internal/queue-keys';
import {
  clusterOf,
  type Instant,
  instantsOf,
  isPoint,
  type Model,
  readModel,
  select,
  successorText,
  timelinesNamed,
  timeText,
} from '@flotilla/client/internal/timelines';
import type { Context } from '../../../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../../../framework/failure.ts';
import { bytesOfArgument, printable } from '../../../framework/text/bytes.ts';
import { LoggedProgress } from '../../../framework/text/logged-progress.ts';
import { openDestination } from '../../destination/open-store.ts';
import type { BackupOptions } from '../flags.ts';
import { printDeletion, printEntry, printHeader } from './history-report.ts';
import { LargestDeletion } from './largest-deletion.ts';
import { type Change, readHistory, type Unseen, unplacedPeriods } from './read-history.ts';

/** Returns the flags that select an instant: its time if a restore would choose it by that, and otherwise its ID. */
function flagsFor(model: Model, before: Instant): string[] {
  const at = timeText(before.time);
  try {
    const { chosen } = select(model, { time: before.time });
    // A point that was taken during a full backup has two files.
    if (chosen.time === before.time && isPoint(chosen) === isPoint(before)) return ['--at', at];
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
  }
  return ['--id', before.id];
}

function progressOf(progress: LoggedProgress, points: readonly Instant[]): (point?: Instant) => void {
  const totalBytes = points.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
  let [bytes, count] = [0, 0];
  return (point) => {
    if (point !== undefined) [bytes, count] = [bytes + point.fileBytes, count + 1];
    progress.update(bytes, totalBytes, count);
  };
}

/** `backup history`. It exits with 2 if a file could not be read. */
export async function history({ output }: Context, location: string, options: BackupOptions): Promise<void> {
  if (options.prefix === undefined)
    throw new CommandFailure(
      'backup history needs --prefix, like --prefix orders/, or --prefix "" for all keys',
    );
  const prefix = bytesOfArgument(options.prefix, '--prefix', options.hex);
  const since = options.since === undefined ? 0 : Date.now() - options.since;
  const store = await openDestination(output, location, options);
  const model = await readModel(store, { storageErrors: 'unreadable' });
  if (model.backups.every(({ state }) => state === 'incomplete'))
    throw new BackupError(
      'not-found',
      `there is no complete backup in ${store.location}: check the location`,
    );
  const sections = timelinesNamed(model.timelines, options.timeline).map((each) => ({
    timeline: each.name,
    clusterId: clusterOf(each),
    replaced: successorText(each),
    own: instantsOf(each.chains),
  }));
  const instants = sections.flatMap(({ own }) => own);
  const progress = new LoggedProgress(output, 'reading', 'points');
  using _ = { [Symbol.dispose]: () => progress.clear() };
  const points = instants.filter((each) => isPoint(each) && each.time >= since);
  let skippedQueue: Uint8Array | undefined;
  let countsJobs = false;
  // A restore of the prefix skips these queues too. Each completed job deletes several records, which would hide a mistake.
  const skips = (key: Uint8Array): boolean => {
    const queue = queuePrefixOf(key);
    if (queue === undefined) return false;
    const isNamed = namesQueue(prefix, queue);
    if (isNamed) countsJobs = true;
    else skippedQueue ??= queue;
    return !isNamed;
  };
  const request = { store, prefix, skips, since, onProgress: progressOf(progress, points) };
  let isComplete = true;
  const print = async (entry: Change | Unseen): Promise<void> => {
    if (entry.event === 'unseen') isComplete &&= entry.reason !== 'unreadable';
    else if (entry.writes + entry.deletes === 0) return;
    progress.clear();
    await printEntry(output, entry);
    await output.flush();
  };
  for (const { own, ...section } of sections) {
    const from = own.reduce((first, { time }) => Math.min(first, time), Number.POSITIVE_INFINITY);
    const to = own.reduce((last, { time }) => Math.max(last, time), 0);
    await printHeader(output, section, Math.min(to, Math.max(from, since)), to);
    const deletion = new LargestDeletion();
    for await (const entry of readHistory(request, own)) {
      if (output.closed) return;
      if (entry.event === 'changes') deletion.add(entry);
      await print(entry);
    }
    progress.clear();
    const { found } = deletion;
    if (found !== undefined && countsJobs)
      output.warn(
        'no time is advised, because completed jobs count as deletes too, and would run again after a restore. Use a time just before the mistake, such as that of its first record in the audit log',
      );
    else if (found !== undefined) await printDeletion(output, found, flagsFor(model, found.before), own);
    else if (!output.json)
      await output.line(
        own.some(isPoint)
          ? `No listed point deletes a key with this prefix${skippedQueue === undefined ? '' : ', apart from any jobs'}. A recent delete appears with the next point${since > from ? ', and an earlier one with a longer --since' : ''}.`
          : 'This cluster has no restore points. Choose a backup from flotilla backup list.',
      );
  }
  for (const entry of unplacedPeriods(model.unplaced, instants)) if (entry.to >= since) await print(entry);
  if (skippedQueue !== undefined) {
    await output.flush();
    output.warn(
      `the jobs of work queues are not counted. For those, give the prefix of one queue, such as "${printable(skippedQueue, options.hex)}"`,
    );
  }
  if (!isComplete) throw new QuietExit(ExitCode.degraded);
}
