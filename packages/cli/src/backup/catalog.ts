import {
  BACKUP_INCREMENTS_MAX,
  BackupError,
  type BackupErrorReason,
  type BackupInfo,
  backupStartTime,
  isBackupId,
  readBackupBase,
  readBackupInfo,
} from '@flotilla/client';
import type { Destination } from './destination.ts';

/** Finds the backups in a destination, from their manifests. */

export type Listed =
  /** `broken`: a backup that it depends on is missing or unreadable. */
  | ({ readonly state: 'complete' | 'broken' } & BackupInfo)
  /** A backup without a manifest, which is in progress or has failed. */
  | {
      readonly state: 'incomplete';
      readonly id: string;
      readonly base?: string;
      readonly fileBytes: number;
      /** The time of the last write; 0 if there are no files. */
      readonly modifiedAt: number;
    }
  | {
      readonly state: 'unreadable';
      readonly id: string;
      readonly reason: BackupErrorReason;
      readonly problem: string;
    };

/** Returns the IDs of the backups, sorted. Other directories in the destination are ignored. */
export async function backupIds(store: Destination): Promise<string[]> {
  return (await store.directories()).filter(isBackupId).sort();
}

async function infoIfComplete(store: Destination, id: string): Promise<BackupInfo | undefined> {
  try {
    return await readBackupInfo(store, id);
  } catch (error) {
    if (error instanceof BackupError && error.reason === 'not-found') return undefined;
    throw error;
  }
}

async function describe(
  store: Destination,
  id: string,
  onError: (error: BackupError) => void,
): Promise<Listed> {
  try {
    const info = await infoIfComplete(store, id);
    if (info !== undefined) return { state: 'complete', ...info };
    const files = await store.files(id);
    const base = await readBackupBase(store, id);
    return {
      state: 'incomplete',
      id,
      ...(base === undefined ? {} : { base }),
      fileBytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
      modifiedAt: files.reduce((last, { modifiedAt }) => Math.max(last, modifiedAt), 0),
    };
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    onError(error);
    return { state: 'unreadable', id, reason: error.reason, problem: error.message };
  }
}

/** The backup and those that it depends on, newest first, as far as they exist. */
export function chainOf(backup: Listed, backups: readonly Listed[]): Listed[] {
  const chain: Listed[] = [];
  for (let next: Listed | undefined = backup; next !== undefined && !chain.includes(next); ) {
    chain.push(next);
    const base: string | undefined = next.state === 'unreadable' ? undefined : next.base;
    next = base === undefined ? undefined : backups.find(({ id }) => id === base);
  }
  return chain;
}

/**
 * Describes the backups, oldest first. A wrong key is an error only if it opens none of them. `storageErrors` says whether a
 * failed read ends the listing, or makes that backup unreadable.
 */
export async function listBackups(
  store: Destination,
  storageErrors: 'fail' | 'unreadable' = 'fail',
): Promise<Listed[]> {
  const backups: Listed[] = [];
  const wrongKeys: BackupError[] = [];
  const onError = (error: BackupError): void => {
    if (error.reason === 'storage' && storageErrors === 'fail') throw error;
    if (error.reason === 'wrong-key') wrongKeys.push(error);
  };
  for (const id of await backupIds(store)) backups.push(await describe(store, id, onError));
  const wrongKey = wrongKeys.at(-1);
  if (wrongKey !== undefined && !backups.some(({ state }) => state === 'complete')) throw wrongKey;
  const timeOf = (backup: Listed): number => ('time' in backup ? backup.time : backupStartTime(backup.id));
  backups.sort((left, right) => timeOf(left) - timeOf(right));
  return backups.map((backup) => {
    if (backup.state !== 'complete') return backup;
    const chain = chainOf(backup, backups);
    const isWhole =
      chain.every(({ state }) => state === 'complete') &&
      chain.some((each) => each.state === 'complete' && each.base === undefined);
    return isWhole ? backup : { ...backup, state: 'broken' };
  });
}

/** Returns the base for an incremental backup of the cluster, or the reason why the next backup must be full. */
export function chooseBase(
  backups: readonly Listed[],
  cluster: Pick<BackupInfo, 'clusterId' | 'shardCount'>,
): { readonly base: string } | { readonly reason: string } {
  const latest = backups
    .filter((backup) => 'clusterId' in backup)
    .findLast(({ clusterId }) => clusterId === cluster.clusterId);
  if (latest === undefined) return { reason: 'there is no earlier backup of this cluster' };
  if (latest.state === 'broken') return { reason: `a base of backup ${latest.id} is missing or unreadable` };
  if (latest.shardCount !== cluster.shardCount) return { reason: 'the shard count has changed' };
  if (chainOf(latest, backups).length > BACKUP_INCREMENTS_MAX)
    return { reason: `${BACKUP_INCREMENTS_MAX} incremental backups follow the last full one` };
  return { base: latest.id };
}
