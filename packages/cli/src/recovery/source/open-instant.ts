import {
  isBackupId,
  type OpenBackupOptions,
  type OpenPointOptions,
  openBackup,
  openRestorePoint,
  type RestoreSource,
} from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import type { Destination } from '../destination/destination.ts';
import { PointProgress } from './point-progress.ts';
import { temporaryFile } from './temporary-file.ts';

type InstantOptions = Pick<OpenBackupOptions, 'verifyKey' | 'signal' | 'deferChecks'>;

/** Verifies a restore point, and shows the progress of each phase. */
function openPoint(
  output: Output,
  store: Destination,
  id: string,
  options: Pick<OpenPointOptions, 'verifyKey' | 'signal'>,
): Promise<RestoreSource> {
  const progress = new PointProgress(output);
  return openRestorePoint(store, id, {
    ...options,
    temporaryFile,
    onProgress: (phase, done, total) => progress.update(phase, done, total),
  }).finally(() => progress.clear());
}

/** Verifies a backup or a restore point, and shows the progress. */
export function openInstant(
  output: Output,
  store: Destination,
  id: string,
  { deferChecks, ...options }: InstantOptions,
): Promise<RestoreSource> {
  if (id.includes('/point-')) return openPoint(output, store, id, options);
  const progress = new LoggedProgress(output, 'verifying');
  return openBackup(store, id, {
    ...options,
    deferChecks,
    onProgress: ({ records, totalRecords }) => progress.update(records, totalRecords, records),
  }).finally(() => progress.clear());
}

/** Like `openInstant`, for the source of a command. It also reports a signature that was not checked. */
export async function openChosen(
  output: Output,
  store: Destination,
  id: string,
  options: InstantOptions,
): Promise<RestoreSource> {
  if (!output.json && isBackupId(id)) output.note(`verifying backup ${id}`);
  const source = await openInstant(output, store, id, options);
  if (source.signature === 'unchecked' && !output.json)
    output.note('warning: the signature of this backup was not checked: add --verify-key');
  return source;
}
