import type { OpenBackupOptions, RestoreSource } from '@flotilla/client';
import { readKeyFile } from '../backup/key-file.ts';
import { openDestination } from '../backup/open-store.ts';
import type { Options } from '../command-spec.ts';
import type { Output } from '../output.ts';
import { LoggedProgress } from '../text/logged-progress.ts';

/** Verifies the backup or the restore point that `sourceFlags` select, and returns its contents. */
export async function openSource(
  output: Output,
  dest: string,
  options: Options,
  signal?: AbortSignal,
  {
    deferChecks,
    liveId,
  }: Pick<OpenBackupOptions, 'deferChecks'> & { readonly liveId?: string | undefined } = {},
): Promise<RestoreSource> {
  // Loaded lazily, to keep the client out of other commands.
  const { isBackupId, openBackup } = await import('@flotilla/client');
  const { chooseSource } = await import('./choose-source.ts');
  const { openPoint } = await import('./open-point.ts');
  const verifyKey = readKeyFile('--verify-key', options.verifyKey);
  const store = await openDestination(output, dest, options, signal);
  const id = await chooseSource(output, store, options, liveId);
  if (!output.json && isBackupId(id)) output.note(`verifying backup ${id}`);
  const progress = new LoggedProgress(output, 'verifying');
  const source = id.includes('/point-')
    ? await openPoint(output, store, id, { signal, verifyKey })
    : await openBackup(store, id, {
        signal,
        verifyKey,
        deferChecks,
        onProgress: ({ records, totalRecords }) => progress.update(records, totalRecords, records),
      }).finally(() => progress.clear());
  if (source.signature === 'unchecked' && !output.json)
    output.note('warning: the signature of this backup was not checked: add --verify-key');
  return source;
}
