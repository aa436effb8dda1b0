import { DecodeError, quote } from '@flotilla/base';
import { mapGrownFrom, type ShardOrigin } from '@flotilla/wire/internal/shard-map';
import { InvalidArgumentError } from '../../../errors.ts';
import { checkNoSurplus, checkOptions, type OptionRules } from '../../../options/check.ts';
import { checkSignal } from '../../../promise-operations.ts';
import { sharedHasher } from '../../../shared-hasher.ts';
import { BackupError } from '../backup-error.ts';
import { openBackup, verifySource } from '../open-backup.ts';
import type { ArchiveStore, RestoreSource } from '../ports.ts';
import { linkPoints, listFiles, parsePointId } from './catalog.ts';
import { type PointParts, pointRecords, pointSystemItems } from './merge-point.ts';
import { corruptPoint, isSignedBy, type PointFile, readPointFile } from './point-file.ts';
import { readAhead } from './read-ahead.ts';
import { type SortedChanges, sortChanges } from './sort-changes.ts';
import { type Extent, Spool, type TemporaryFile } from './spool.ts';

export const FILES_AT_ONCE = 8;

/** The options of `openRestorePoint`. */
export interface OpenPointOptions {
  /** Creates an empty file. The client package has no storage drivers. */
  readonly temporaryFile: () => TemporaryFile;
  /** An ML-DSA public key in PEM form. The point and its backup must be signed by it. */
  readonly verifyKey?: string | Uint8Array | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The phases count points, shards and records, in this order. */
  readonly onProgress?:
    | ((phase: 'reading' | 'sorting' | 'verifying', done: number, total: number) => void)
    | undefined;
}

const openPointRules: OptionRules<OpenPointOptions> = {
  options: { temporaryFile: 'value', verifyKey: 'value', onProgress: 'value', signal: 'value' },
};

/**
 * Verifies a restore point and returns its contents, as `openBackup` does for a backup. The changes since the backup are
 * sorted in a temporary file. The merged records are compared with the digest that each shard had at the point.
 */
export function openRestorePoint(
  store: ArchiveStore,
  id: string,
  options: OpenPointOptions,
): Promise<RestoreSource>;
export async function openRestorePoint(
  store: ArchiveStore,
  id: string,
  options: OpenPointOptions,
  ...rest: unknown[]
): Promise<RestoreSource> {
  checkNoSurplus('openRestorePoint', 3, rest);
  checkOptions('openRestorePoint', options, openPointRules);
  if (typeof options?.temporaryFile !== 'function')
    throw new InvalidArgumentError('"temporaryFile" must be a function that returns a TemporaryFile');
  const { verifyKey, signal, onProgress } = options;
  const backupId = parsePointId(id)?.backupId;
  if (backupId === undefined)
    throw new InvalidArgumentError(`${quote(id)} is not the ID of a restore point: select one by its time`);
  const base = await openBackup(store, backupId, { verifyKey, deferChecks: true });
  const chain = await chainOf(store, backupId, id);
  const target = await readPointFile(store, id, () => checkSignal(signal));
  if (verifyKey !== undefined && !isSignedBy(target, verifyKey))
    throw new BackupError(
      'bad-signature',
      `restore point ${id} is not signed by this key: check the key, or use another time`,
    );
  const { startShardCount } = target;
  const shardCount = target.header.shards.length;
  if (base.shardCount < startShardCount || base.shardCount > shardCount)
    throw corruptPoint(id, 'its backup has another shard count');
  const spool = new Spool(options.temporaryFile());
  try {
    const { auth, origins, ...sorted } = await sortJournals(store, chain, target, spool, options);
    const parts = { ...sorted, base, spool, startShardCount, hasher: await sharedHasher() };
    const source: RestoreSource = {
      ...base,
      backupId: id,
      auth: auth === '' ? undefined : auth,
      prefixPlacements: target.prefixPlacements,
      shards: target.header.shards,
      shardCount,
      ...(origins && { origins }),
      records: (shard, prefixes) => pointRecords(parts, shard, prefixes),
      systemItems: (shard) => pointSystemItems(parts, shard),
    };
    await verifySource(
      source,
      { signal, onProgress: ({ records, totalRecords }) => onProgress?.('verifying', records, totalRecords) },
      (shard) => corruptPoint(id, `the records of shard ${shard} do not match its digest`),
    );
    return source;
  } catch (error) {
    spool.file.close();
    throw error instanceof DecodeError ? corruptPoint(id, error.message) : error;
  }
}

/** Returns the IDs of the points from the first of the backup to `id`. */
export async function chainOf(store: ArchiveStore, backupId: string, id: string): Promise<string[]> {
  let point = linkPoints(await listFiles(store, backupId)).find((each) => each.id === id);
  if (point === undefined)
    throw new BackupError('not-found', `restore point ${id} does not exist: see flotilla backup list`);
  const chain = [id];
  for (; point.previous !== undefined; point = point.previous) chain.push(point.previous.id);
  if (!point.isBroken) return chain.reverse();
  const advice = 'put it back, or use a time that flotilla backup list shows as recoverable';
  throw new BackupError(
    'damaged',
    `restore point ${id} depends on point ${point.number - 1} of its backup, whose file is missing: ${advice}`,
  );
}

/** What a point records only as a difference from the previous one. */
interface Accumulated {
  readonly auth: string;
  readonly origins: readonly ShardOrigin[] | undefined;
}

async function sortJournals(
  store: ArchiveStore,
  chain: readonly string[],
  target: PointFile,
  spool: Spool,
  options: OpenPointOptions,
): Promise<Accumulated & Pick<PointParts, 'journals' | 'map' | 'boundaries'>> {
  const unsorted = new Spool(options.temporaryFile());
  try {
    const { journals, auth, origins } = await joinJournals(store, chain, target, unsorted, options);
    const map = mapGrownFrom(target.startShardCount, { shardCount: journals.length, origins });
    const boundaries = map.covering().map(({ shard }) => map.extent(shard).from);
    const sorted: SortedChanges[] = [];
    const onStep = (): void => {
      checkSignal(options.signal);
      options.onProgress?.('sorting', sorted.length, journals.length);
    };
    for (const journal of journals)
      sorted.push(await sortChanges(unsorted.read(journal), spool, boundaries, onStep));
    return { journals: sorted, map, boundaries, auth, origins };
  } finally {
    unsorted.file.close();
  }
}

/** Puts the journal of each shard together from the files. Their checksums link them all to `target` and its signature. */
async function joinJournals(
  store: ArchiveStore,
  chain: readonly string[],
  target: PointFile,
  spool: Spool,
  { signal, onProgress }: OpenPointOptions,
): Promise<Accumulated & { readonly journals: readonly Extent[] }> {
  const first = await readPointFile(store, chain[0] as string, () => checkSignal(signal));
  const journals = target.header.shards.map(({ shard, position }) => {
    // The journal of a shard that a later split has created starts at 0.
    const from = Math.min(position, first.header.shards[shard]?.from ?? 0);
    return { ...spool.reserve(position - from), from };
  });
  const read = (id: string): Promise<PointFile> =>
    readPointFile(store, id, (shard, position, bytes) => {
      checkSignal(signal);
      const journal = journals[shard];
      if (
        journal === undefined ||
        position < journal.from ||
        position + bytes.length > journal.from + journal.bytes
      )
        throw new DecodeError('its positions do not fit the other points');
      spool.file.write(journal.at + position - journal.from, bytes);
    });
  let [previousSha256, auth, done] = ['', '', 0];
  const origins: ShardOrigin[] | undefined = target.newOrigins && [];
  for await (const { header, sha256, newOrigins = [] } of readAhead(chain, FILES_AT_ONCE, read)) {
    if (header.previousSha256 !== previousSha256)
      throw corruptPoint(header.id, 'it follows a different point');
    previousSha256 = sha256;
    auth = header.auth ?? auth;
    origins?.push(...newOrigins);
    onProgress?.('reading', ++done, chain.length);
  }
  if (previousSha256 !== target.sha256) throw corruptPoint(target.header.id, 'it changed while it was read');
  return { journals, auth, origins };
}
