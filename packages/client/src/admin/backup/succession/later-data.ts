import { BackupError } from '../backup-error.ts';
import type { BackupInfo } from '../backup-info.ts';
import { digestOf } from '../checksums.ts';
import { readManifest } from '../manifest.ts';
import { linkPoints, listFiles, parsePointId } from '../points/catalog.ts';
import { readPointFile } from '../points/point-file.ts';
import type { ArchiveStore } from '../ports.ts';
import type { PointRef } from './record.ts';

/** Returns undefined if the backup or the point is gone or unusable. */
async function readDigest(store: ArchiveStore, id: string): Promise<string | undefined> {
  try {
    if (parsePointId(id) !== undefined) return digestOf((await readPointFile(store, id)).header.shards);
    return digestOf((await readManifest(store, id)).shards.map(({ mark }) => mark));
  } catch (error) {
    if (error instanceof BackupError && error.reason !== 'storage') return undefined;
    throw error;
  }
}

/** Returns the last backup or point before a time. `backups` are newest first. */
export async function lastInstantOf(
  store: ArchiveStore,
  backups: readonly BackupInfo[],
  before: number = Number.POSITIVE_INFINITY,
): Promise<PointRef | undefined> {
  const earlier = backups.filter(({ time }) => time < before);
  const [newest] = earlier;
  for (const { id } of earlier) {
    const point = linkPoints(await listFiles(store, id)).findLast(({ time }) => time < before);
    if (point !== undefined) return point.time >= (newest?.time ?? 0) ? point : newest;
  }
  return newest;
}

/** Returns the last backup or point of a cluster, if it is later than `point` and has other records. `backups` are newest first. */
export async function findLaterData(
  store: ArchiveStore,
  backups: readonly BackupInfo[],
  point: PointRef,
): Promise<PointRef | undefined> {
  const last = await lastInstantOf(store, backups);
  if (last === undefined || last.time <= point.time) return undefined;
  if (point.id === '') return last;
  const digest = await readDigest(store, last.id);
  return digest !== undefined && digest === (await readDigest(store, point.id)) ? undefined : last;
}
