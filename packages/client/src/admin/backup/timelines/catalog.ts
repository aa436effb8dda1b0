import { describeBackup } from '../ancestry.ts';
import { BackupError, type BackupErrorReason } from '../backup-error.ts';
import { type BackupInfo, readBackupBase } from '../backup-info.ts';
import { BACKUP_INCREMENTS_MAX } from '../chain.ts';
import type { Manifest } from '../manifest.ts';
import { backupStartTime, isBackupId } from '../names.ts';
import { readAhead } from '../points/read-ahead.ts';
import type { Ancestry } from '../ports.ts';
import type { Destination } from './destination.ts';

/** Finds the backups in a destination, from their manifests. */

const READS_AT_ONCE = 8;

export type Listed =
  /** `broken`: a backup that it depends on is missing or unreadable. `readModel` also finds missing and short files. */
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

/** A backup, with the facts that place it in a timeline. */
export type Entry =
  | {
      readonly backup: Extract<Listed, { clusterId: string }>;
      readonly manifest: Manifest;
      readonly ancestry: Ancestry | BackupError | undefined;
    }
  | { readonly backup: Exclude<Listed, { clusterId: string }> };

export interface CatalogOptions {
  /** Whether a failed read of a manifest ends the listing, which is the default, or makes that backup unreadable. */
  readonly storageErrors?: 'fail' | 'unreadable';
  readonly verifyKey?: Uint8Array | undefined;
}

export function kindOf({ base }: Pick<BackupInfo, 'base'>): string {
  return base === undefined ? 'full' : 'incremental';
}

/** Returns the IDs of the backups, sorted. Other directories in the destination are ignored. */
export async function backupIds(store: Pick<Destination, 'directories'>): Promise<string[]> {
  return (await store.directories()).filter(isBackupId).sort();
}

/** Runs a few reads at a time, and returns their results in order. */
export async function readEach<T, R>(items: readonly T[], read: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for await (const result of readAhead(items, READS_AT_ONCE, read)) results.push(result);
  return results;
}

async function readEntry(store: Destination, id: string, verifyKey: Uint8Array | undefined): Promise<Entry> {
  try {
    const { info, manifest, ancestry } = await describeBackup(store, id, verifyKey);
    return {
      backup: { state: 'complete', ...info },
      manifest,
      ancestry,
    };
  } catch (error) {
    if (!(error instanceof BackupError) || error.reason !== 'not-found') throw error;
  }
  const files = await store.files(id);
  const base = await readBackupBase(store, id);
  return {
    backup: {
      state: 'incomplete',
      id,
      ...(base === undefined ? {} : { base }),
      fileBytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
      modifiedAt: files.reduce((last, { modifiedAt }) => Math.max(last, modifiedAt), 0),
    },
  };
}

/** The backup and those that it depends on, newest first, as far as they exist. */
export function chainOf(backup: Listed, backups: readonly Listed[]): Listed[] {
  const chain: Listed[] = [];
  for (let next: Listed | undefined = backup; next !== undefined && !chain.includes(next);) {
    chain.push(next);
    const base: string | undefined = next.state === 'unreadable' ? undefined : next.base;
    next = base === undefined ? undefined : backups.find(({ id }) => id === base);
  }
  return chain;
}

/** Describes the backups, oldest first. A wrong key is an error only if it opens none of them. */
export async function readCatalog(
  store: Destination,
  { storageErrors = 'fail', verifyKey }: CatalogOptions = {},
): Promise<Entry[]> {
  const read = (id: string): Promise<Entry> =>
    readEntry(store, id, verifyKey).catch((error: unknown) => {
      if (!(error instanceof BackupError) || (error.reason === 'storage' && storageErrors === 'fail'))
        throw error;
      return { backup: { state: 'unreadable', id, reason: error.reason, problem: error.message } };
    });
  const entries = await readEach(await backupIds(store), read);
  const backups = entries.map(({ backup }) => backup);
  const wrongKey = backups
    .filter((each) => each.state === 'unreadable')
    .findLast(({ reason }) => reason === 'wrong-key');
  if (wrongKey !== undefined && !backups.some(({ state }) => state === 'complete'))
    throw new BackupError('wrong-key', wrongKey.problem);
  const timeOf = ({ backup }: Entry): number => ('time' in backup ? backup.time : backupStartTime(backup.id));
  entries.sort((left, right) => timeOf(left) - timeOf(right));
  return entries.map((entry) => {
    if (!('manifest' in entry)) return entry;
    const chain = chainOf(entry.backup, backups);
    const isWhole =
      chain.every(({ state }) => state === 'complete') &&
      chain.some((each) => each.state === 'complete' && each.base === undefined);
    return isWhole ? entry : { ...entry, backup: { ...entry.backup, state: 'broken' } };
  });
}

export async function listBackups(store: Destination): Promise<Listed[]> {
  return (await readCatalog(store)).map(({ backup }) => backup);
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
  if (latest.layout !== 'range' && latest.shardCount !== cluster.shardCount)
    return { reason: 'the shard count has changed' };
  if (chainOf(latest, backups).length > BACKUP_INCREMENTS_MAX)
    return { reason: `${BACKUP_INCREMENTS_MAX} incremental backups follow the last full one` };
  return { base: latest.id };
}
