import { randomBytes } from 'node:crypto';
import { checkNoSurplus } from '../../../options/check.ts';
import type { ArchiveStore } from '../ports.ts';
import { callStore } from '../store-io.ts';

/**
 * The names of restore points. They show the chain and its gaps, so that a listing reads no file.
 *
 *   BACKUP/point-NUMBER-TIME-TAG-PREVIOUS[-gap]
 *
 * The tag is random, so no file is overwritten. Two points have the same predecessor if an archiver was replaced during a write,
 * or took a write for failed. Both are valid.
 */

const ID = /^(\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{8})\/point-(\d{8})-(\d{1,15})-([0-9a-f]{8})-([0-9a-f]{8})(-gap)?$/;
const NO_TAG = '00000000';

/** One instant of a cluster after a backup. */
export interface RestorePoint {
  /** The name of its file, which starts with the ID of the backup. */
  readonly id: string;
  /** In ms since 1970, by the cluster's clock. Release 0.4.0 used the archiver's. */
  readonly time: number;
  /** The cluster was not observed for a long time before this point. */
  readonly followsGap: boolean;
  /** The file of an earlier point is missing, so this one cannot be restored. */
  readonly isBroken: boolean;
  readonly fileBytes: number;
}

export interface PointName extends Pick<RestorePoint, 'id' | 'time' | 'followsGap'> {
  readonly backupId: string;
  /** Counts from 1 in each backup. */
  readonly number: number;
  readonly tag: string;
  readonly previousTag: string;
}

export interface LinkedPoint extends PointName, RestorePoint {
  readonly previous: LinkedPoint | undefined;
}

export function parsePointId(id: string): PointName | undefined {
  const [, backupId, number, time, tag = '', previousTag = '', gap] = ID.exec(id) ?? [];
  if (backupId === undefined) return undefined;
  return {
    id,
    backupId,
    number: Number(number),
    time: Number(time),
    tag,
    previousTag,
    followsGap: gap !== undefined,
  };
}

/** The start of the IDs of the points with this number. */
export function pointPrefix(backupId: string, number: number): string {
  return `${backupId}/point-${String(number).padStart(8, '0')}`;
}

export function newPointName(
  backupId: string,
  previous: PointName | undefined,
  time: number,
  followsGap: boolean,
): PointName {
  const number = (previous?.number ?? 0) + 1;
  const tag = randomBytes(4).toString('hex');
  const previousTag = previous?.tag ?? NO_TAG;
  const id = `${pointPrefix(backupId, number)}-${time}-${tag}-${previousTag}${followsGap ? '-gap' : ''}`;
  return { id, backupId, number, time, tag, previousTag, followsGap };
}

type Files = Awaited<ReturnType<ArchiveStore['files']>>;

export function listFiles(store: ArchiveStore, backupId: string): Promise<Files> {
  return callStore(`list backup ${backupId}`, () => store.files(backupId));
}

/** Returns the points among the files of a backup with their predecessors, in the order of their numbers. */
export function linkPoints(files: Files): LinkedPoint[] {
  const points = new Map<string, LinkedPoint>();
  for (const { name, bytes } of files.toSorted((left, right) => (left.name < right.name ? -1 : 1))) {
    const point = parsePointId(name);
    if (point === undefined) continue;
    const previous = points.get(`${point.number - 1} ${point.previousTag}`);
    const isBroken = previous?.isBroken ?? point.number !== 1;
    points.set(`${point.number} ${point.tag}`, { ...point, previous, isBroken, fileBytes: bytes });
  }
  return [...points.values()];
}

/** Lists the restore points that follow a backup, oldest first. It reads only the names of their files. */
export function listRestorePoints(store: ArchiveStore, backupId: string): Promise<RestorePoint[]>;
export async function listRestorePoints(
  store: ArchiveStore,
  backupId: string,
  ...rest: unknown[]
): Promise<RestorePoint[]> {
  checkNoSurplus('listRestorePoints', 2, rest);
  return linkPoints(await listFiles(store, backupId))
    .map(({ id, time, followsGap, isBroken, fileBytes }) => ({ id, time, followsGap, isBroken, fileBytes }))
    .sort((left, right) => left.time - right.time);
}
