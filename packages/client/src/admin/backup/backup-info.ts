import { correctedTime } from '../../core/index.ts';
import { checkNoSurplus } from '../../options/check.ts';
import { BackupError, isDenied, isNotFound } from './backup-error.ts';
import { type ManifestContents, readManifest } from './manifest.ts';
import { isBackupId, startName } from './names.ts';
import { parsePointId } from './points/catalog.ts';
import { readPointFile } from './points/point-file.ts';
import type { BackupStore } from './ports.ts';
import { readJson, writeJson } from './store-io.ts';

/** A complete backup. */
export interface BackupInfo {
  readonly id: string;
  readonly clusterId: string;
  readonly shardCount: number;
  /** Absent in the hash layout. */
  readonly layout?: 'range';
  /** The instant of the backup, in ms since 1970, by the cluster's clock. */
  readonly time: number;
  /** The ID of the base of an incremental backup. */
  readonly base?: string;
  /** All records, including the unchanged ones of an incremental backup. */
  readonly records: number;
  /** The size of this backup's data files, without those of its base. */
  readonly fileBytes: number;
}

export function infoOf({ id, clusterId, time, base, shards, origins }: ManifestContents): BackupInfo {
  return {
    id,
    clusterId,
    shardCount: shards.length,
    ...(origins && { layout: 'range' }),
    time: correctedTime(
      time,
      shards.map(({ mark }) => mark),
    ),
    ...(base === undefined ? {} : { base: base.id }),
    records: shards.reduce((sum, { mark }) => sum + mark.records, 0),
    fileBytes: shards.reduce((sum, { records, system }) => sum + records.bytes + (system?.bytes ?? 0), 0),
  };
}

/** Describes a complete backup. It reads only the manifest; `openBackup` verifies the data. */
export function readBackupInfo(store: BackupStore, id: string): Promise<BackupInfo>;
export async function readBackupInfo(
  store: BackupStore,
  id: string,
  ...rest: unknown[]
): Promise<BackupInfo> {
  checkNoSurplus('readBackupInfo', 2, rest);
  return infoOf(await readManifest(store, id));
}

/** Returns the revision of each shard in a complete backup or a restore point. Within one history of a cluster, revisions never decrease. */
export async function readBackupRevisions(store: BackupStore, id: string): Promise<number[]> {
  return (await readBackupPosition(store, id)).revisions;
}

/**
 * Returns the cluster's time and revisions at a complete backup or a restore point.
 * @internal
 */
export async function readBackupPosition(
  store: BackupStore,
  id: string,
): Promise<{ readonly time: number; readonly revisions: number[] }> {
  const point = parsePointId(id);
  if (point === undefined) {
    const manifest = await readManifest(store, id);
    return { time: infoOf(manifest).time, revisions: manifest.shards.map(({ mark }) => mark.revision) };
  }
  const { shards } = (await readPointFile(store, id)).header;
  return { time: correctedTime(point.time, shards), revisions: shards.map(({ revision }) => revision) };
}

/**
 * The first file of a backup. It names the base, so that pruning keeps the base while the backup runs. `hasAncestry` tells a
 * backup that has lost its ancestry from one of an earlier version.
 */
export function writeStart(store: BackupStore, id: string, base: string | undefined): Promise<void> {
  return writeJson(store, startName(id), { base, hasAncestry: true });
}

/** Fails if the first file is gone. A store accepts the later files of a backup whose directory was removed. */
export async function checkNotRemoved(store: BackupStore, id: string): Promise<void> {
  await readJson(store, startName(id)).catch((cause: unknown) => {
    // The credentials may be allowed only to write.
    if (isDenied(cause)) return;
    if (!isNotFound(cause)) throw cause;
    const message = `the files of backup ${id} were removed while it ran: back up again`;
    throw new BackupError('storage', message, { cause });
  });
}

export async function readStart(
  store: BackupStore,
  id: string,
): Promise<{ readonly base: string | undefined; readonly hasAncestry: boolean }> {
  const start = await readJson(store, startName(id)).catch((error: unknown) => {
    if (!isNotFound(error)) throw error;
  });
  const { base, hasAncestry } = (start ?? {}) as Readonly<Record<string, unknown>>;
  return { base: isBackupId(base) ? base : undefined, hasAncestry: hasAncestry === true };
}

/** Returns the ID of the base of a backup that may be incomplete. */
export async function readBackupBase(store: BackupStore, id: string): Promise<string | undefined> {
  return (await readStart(store, id)).base;
}
