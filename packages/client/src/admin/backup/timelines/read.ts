import { correctedTime } from '../../../core/index.ts';
import { BackupError } from '../backup-error.ts';
import { digestOf } from '../checksums.ts';
import { ancestryName } from '../names.ts';
import { type LinkedPoint, linkPoints } from '../points/catalog.ts';
import { readPointFile } from '../points/point-file.ts';
import type { ShardMark } from '../ports.ts';
import { callStore } from '../store-io.ts';
import { readLinkedRecords } from '../succession/read-primaries.ts';
import { SuccessionRecords } from '../succession/records.ts';
import { buildTimelines } from './build.ts';
import { type CatalogOptions, chainOf, type Entry, readCatalog, readEach } from './catalog.ts';
import type { Destination, StoredFile } from './destination.ts';
import { findMissingFile, type MissingFileError } from './missing-files.ts';
import type { Chain, Instant, Model, Position, Unplaced } from './model.ts';
import { clusterOf } from './model.ts';
import { linkTimelines } from './successors.ts';

/** Reads a destination into its model. No other file of this folder does any I/O. */

type PointFacts = Pick<Instant, 'time' | 'position' | 'error'>;

function positionOf(shards: readonly ShardMark[]): Position {
  return {
    revisions: shards.map(({ revision }) => revision),
    digest: digestOf(shards),
  };
}

function listFiles(store: Destination, id: string): Promise<StoredFile[]> {
  return callStore(`list backup ${id}`, () => store.files(id));
}

async function readPoint(store: Destination, { id, time }: LinkedPoint): Promise<PointFacts> {
  try {
    const { shards } = (await readPointFile(store, id)).header;
    return { time: correctedTime(time, shards), position: positionOf(shards) };
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    return { time, error };
  }
}

/** Reads the last readable point. Version 0.4.0 named points by the archiver's clock, so all are read if one is misdated. */
async function readPoints(
  store: Destination,
  points: readonly LinkedPoint[],
  mayBeMisdated: boolean,
): Promise<ReadonlyMap<LinkedPoint, PointFacts>> {
  const facts = new Map<LinkedPoint, PointFacts>();
  const read = async (point: LinkedPoint): Promise<PointFacts> => {
    const found = facts.get(point) ?? (await readPoint(store, point));
    facts.set(point, found);
    return found;
  };
  for (const point of points.toReversed()) if ((await read(point)).error?.reason !== 'damaged') break;
  if (mayBeMisdated && points[0] !== undefined) await read(points[0]);
  if ([...facts].some(([point, { time }]) => time !== point.time)) await readEach(points, read);
  return facts;
}

/** A repeated upload also leaves two points with one predecessor, but nothing follows one of them. It is no branch. */
function branchesOf(points: readonly LinkedPoint[]): { points: readonly LinkedPoint[]; branch?: string }[] {
  const continued = new Set(points.flatMap(({ previous, isBroken }) => (isBroken ? [] : (previous ?? []))));
  const inner = new Set([...continued].map(({ previous }) => previous));
  const tips = [...continued.difference(inner)];
  if (tips.length < 2) return [{ points }];
  return tips.map((tip) => {
    const path = new Set<LinkedPoint>();
    for (let at: LinkedPoint | undefined = tip; at !== undefined; at = at.previous) path.add(at);
    const own = points.filter((point) => path.has(point) || point.previous === tip || point.isBroken);
    return { points: own, branch: tip.tag };
  });
}

/** `missing` describes a file of the backup or of its bases, which makes the backup and all its points unusable. */
async function readChains(
  store: Destination,
  entry: Extract<Entry, { manifest: unknown }>,
  linked: readonly LinkedPoint[],
  missing: MissingFileError | undefined,
): Promise<Chain[]> {
  const { ancestry, manifest } = entry;
  const backup = missing === undefined ? entry.backup : ({ ...entry.backup, state: 'broken' } as const);
  const damage = missing && { error: missing };
  const { id: backupId, clusterId } = backup;
  const start: Instant = {
    id: backupId,
    backupId,
    clusterId,
    time: backup.time,
    coversFrom: backup.time,
    isBroken: entry.backup.state === 'broken',
    fileBytes: 0,
    position: positionOf(manifest.shards.map(({ mark }) => mark)),
    ...damage,
  };
  const chains: Chain[] = [];
  for (const { points, ...branch } of branchesOf(linked)) {
    const facts = await readPoints(store, points, ancestry === undefined);
    const timeOf = (point: LinkedPoint | undefined): number =>
      point === undefined ? backup.time : (facts.get(point) ?? point).time;
    const instants = points.map((point): Instant => {
      const { id, time, isBroken, fileBytes, followsGap, previous } = point;
      const coversFrom = timeOf(followsGap ? point : previous);
      return {
        id,
        backupId,
        clusterId,
        time,
        coversFrom,
        isBroken,
        fileBytes,
        ...damage,
        ...facts.get(point),
      };
    });
    chains.push({ backup, ancestry, instants: [start, ...instants], ...branch });
  }
  return chains;
}

/** Lists each directory once, both for its points and for the files that its manifest names. */
async function readAllChains(store: Destination, entries: readonly Entry[]): Promise<Chain[]> {
  const missing = new Map<string, MissingFileError | undefined>();
  const listed = await readEach(
    entries.filter((entry) => 'manifest' in entry),
    async (entry) => {
      const files = await listFiles(store, entry.backup.id);
      missing.set(entry.backup.id, findMissingFile(store, entry.manifest, files));
      return { entry, points: linkPoints(files).sort((left, right) => left.time - right.time) };
    },
  );
  const backups = entries.map(({ backup }) => backup);
  const chains = await readEach(listed, ({ entry, points }) => {
    const [first] = chainOf(entry.backup, backups).flatMap(({ id }) => missing.get(id) ?? []);
    return readChains(store, entry, points, first);
  });
  return chains.flat();
}

async function readUnplaced(store: Destination, backup: Unplaced['backup']): Promise<Unplaced> {
  const files = await listFiles(store, backup.id).catch((error: unknown) => {
    // A directory that denies access cannot be listed either.
    if (error instanceof BackupError && backup.state === 'unreadable' && backup.reason === 'storage')
      return [];
    throw error;
  });
  return {
    backup,
    pointTimes: linkPoints(files).map(({ time }) => time),
    isCopied: backup.state === 'unreadable' || files.some(({ name }) => name === ancestryName(backup.id)),
  };
}

export async function readModel(store: Destination, options: CatalogOptions = {}): Promise<Model> {
  const entries = await readCatalog(store, options);
  // Listed first, because a running archiver stores each point with the complete backup before the incomplete one.
  const unplaced: Unplaced[] = [];
  for (const entry of entries)
    if (!('manifest' in entry)) unplaced.push(await readUnplaced(store, entry.backup));
  const chains = await readAllChains(store, entries);
  const checked = new Map(chains.map(({ backup }) => [backup.id, backup]));
  const timelines = buildTimelines(chains);
  const problems = new Set<string>();
  const records = await readLinkedRecords(timelines.map(clusterOf), (id) =>
    new SuccessionRecords(store, id, { verifyKey: options.verifyKey }).read().catch((error: unknown) => {
      // A restore must work without the right to list the records.
      if (!(error instanceof BackupError)) throw error;
      problems.add(`it is unknown whether another cluster has taken over: ${error.message}`);
      return [];
    }),
  );
  const linked = linkTimelines(timelines, records);
  return {
    location: store.location,
    backups: entries.map(({ backup }) => checked.get(backup.id) ?? backup),
    ...linked,
    findings: [...linked.findings, ...problems],
    unplaced,
  };
}
