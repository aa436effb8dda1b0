import { formatBytes, plural } from '@flotilla/base';
import type { FollowEvent } from '@flotilla/client';
import { timeText } from '@flotilla/client/internal/timelines';
import { collectLessOften } from '@flotilla/server/internal/v8-flag';
import type { Context } from '../../framework/command-spec.ts';
import { warnOfOwnExpiry } from '../../framework/own-expiry.ts';
import { serveReadiness } from '../../framework/readiness.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import { readKeyFile } from '../destination/key-file.ts';
import { openDestination } from '../destination/open-store.ts';
import { successionText } from '../succession/archiver-text.ts';
import type { BackupOptions } from './flags.ts';

/** `backup follow` and `backup unfollow`. */

function textOf(event: FollowEvent): string {
  switch (event.event) {
    case 'resumed':
      return `continuing the restore points of backup ${event.id}`;
    case 'full-backup':
      return event.message;
    case 'created':
      return `created full backup ${event.id}: ${plural(event.records, 'record')}, ${formatBytes(event.fileBytes)} written`;
    case 'point':
      return `restore point ${timeText(event.time)}: ${formatBytes(event.fileBytes)} written`;
    case 'retrying':
      return event.isStandby === true ? event.message : `warning: will retry: ${event.message}`;
  }
}

export async function follow(context: Context, location: string, options: BackupOptions): Promise<void> {
  const { output } = context;
  collectLessOften();
  const { every, fullEvery, heartbeat } = options;
  const signKey = readKeyFile('--sign-key', options.signKey);
  const stop = new AbortController();
  const addsUnsigned = signKey === undefined;
  const to = await openDestination(output, location, { ...options, addsUnsigned }, stop.signal);
  const database = await context.database();
  using _ = warnOfOwnExpiry(output, context.globals.access);
  let progress: LoggedProgress | undefined;
  let isReady = false;
  const stopServing = await serveReadiness(context.io.environment, () => isReady);
  const print = async (event: FollowEvent): Promise<void> => {
    isReady ||= event.event === 'created' || event.event === 'resumed' || 'isStandby' in event;
    progress?.clear();
    if (event.event === 'full-backup') progress = new LoggedProgress(output, 'copying');
    if (event.event === 'retrying') return output.note(output.json ? JSON.stringify(event) : textOf(event));
    await (output.json ? output.value(event) : output.line(textOf(event)));
    await output.flush();
  };
  await untilSignal(
    (signal) =>
      database.admin.follow({
        to,
        every,
        fullEvery,
        heartbeat,
        signKey,
        signal,
        // A failure of the log must not end the archiving.
        onEvent: (event) => void print(event).catch(() => {}),
        onSuccession: (event) =>
          output.note(output.json ? JSON.stringify(event) : successionText(event, location, options)),
        onProgress: ({ records, totalRecords }) => progress?.update(records, totalRecords, records),
      }),
    stop,
  ).finally(() => {
    progress?.clear();
    stopServing();
  });
  if (!output.json)
    output.note(
      'stopped. The cluster keeps its changes for the next run; flotilla backup unfollow discards them',
    );
}

export async function unfollow(context: Context): Promise<void> {
  const { output } = context;
  await (await context.database()).admin.unfollow();
  await (output.json
    ? output.value({ event: 'unfollowed' })
    : output.line('the cluster no longer keeps changes for restore points'));
}
