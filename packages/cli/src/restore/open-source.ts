import type { RestoreSource } from '@flotilla/client';
import { openBackupStore } from '../backup/open-store.ts';
import type { Output } from '../output.ts';
import { LoggedProgress } from '../text/logged-progress.ts';

/** Verifies the backup with this ID, or the latest, and returns its contents. */
export async function openSource(
  output: Output,
  dest: string,
  given: string | undefined,
  signal?: AbortSignal,
): Promise<RestoreSource> {
  // Loaded lazily, to keep the client out of other commands.
  const { isBackupId, openBackup } = await import('@flotilla/client');
  const { latestBackupId } = await import('../backup/catalog.ts');
  const store = await openBackupStore(dest);
  const id = given ?? (await latestBackupId(store));
  if (!output.json && isBackupId(id)) output.note(`verifying backup ${id}`);
  const progress = new LoggedProgress(output, 'verifying');
  return openBackup(store, id, {
    signal,
    onProgress: ({ records, totalRecords }) => progress.update(records, totalRecords, records),
  }).finally(() => progress.clear());
}
