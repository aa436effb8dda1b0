import { BackupError, type BackupInfo, type BackupProgress, type Db, needsOldKey } from '@flotilla/client';
import { chooseBase, listBackups } from '@flotilla/client/internal/timelines';
import type { Output } from '../../framework/output.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import type { Destination } from '../destination/destination.ts';
import { removeBackup } from './prune.ts';
import { warn } from './warn.ts';

interface Task {
  readonly database: Db;
  readonly store: Destination;
  readonly output: Output;
  readonly signal: AbortSignal;
  readonly signKey?: Uint8Array | undefined;
}

/** Takes one backup, and removes its files if it fails. */
async function attempt(
  { database, store, output, signal, signKey }: Task,
  base?: string,
): Promise<BackupInfo> {
  let last: BackupProgress | undefined;
  let progress: LoggedProgress | undefined;
  const onProgress = (now: BackupProgress): void => {
    if (now.phase !== last?.phase) progress = new LoggedProgress(output, now.phase);
    last = now;
    progress?.update(now.records, now.totalRecords, now.records);
  };
  const onUnrecorded = (id: string, error: Error): void => {
    const message =
      `backup ${id} can be restored, but the cluster may not have recorded it, so the next backup may start a new timeline. ` +
      `Check flotilla backup list after that backup. The cause: ${error.message}`;
    warn(output, { event: 'unrecorded', id, message });
  };
  try {
    return await database.admin.backup({ to: store, base, signKey, signal, onProgress, onUnrecorded });
  } catch (error) {
    // If this fails too, a later prune removes the files.
    if (last !== undefined) await removeBackup(store, last.id).catch(() => {});
    throw error;
  } finally {
    progress?.clear();
  }
}

/**
 * Takes a backup. An incremental backup without a usable base becomes a full one, so that a schedule needs no
 * intervention.
 */
export async function createBackup(task: Task, incremental: boolean): Promise<BackupInfo> {
  if (!incremental) return attempt(task);
  const { database, store, output } = task;
  const note = (message: string): void =>
    output.note(output.json ? JSON.stringify({ event: 'full-backup', message }) : message);
  const [{ clusterId }, { shards }] = await Promise.all([database.admin.status(), database.admin.config()]);
  const choice = chooseBase(await listBackups(store), { clusterId, shardCount: shards.length });
  if ('reason' in choice) note(`taking a full backup, because ${choice.reason}`);
  else if (await needsOldKey(store, choice.base))
    note('taking a full backup, because the encryption key has changed');
  else {
    try {
      return await attempt(task, choice.base);
    } catch (error) {
      if (!(error instanceof BackupError) || error.reason !== 'unusable-base') throw error;
      const isUnsigned = error.cause instanceof BackupError && error.cause.reason === 'bad-signature';
      const problem = isUnsigned ? 'is not signed by this key' : 'is corrupt or contains lost writes';
      note(`warning: taking a full backup, because backup ${choice.base} ${problem}`);
    }
  }
  return attempt(task);
}
