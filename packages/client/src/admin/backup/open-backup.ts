import { must } from '@flotilla/base';
import { type BackupSystemItem, RecordDigest } from '@flotilla/wire';
import { checkNoSurplus, checkOptions, type OptionRules } from '../../options/check.ts';
import { sharedHasher } from '../../shared-hasher.ts';
import { corruptFile } from './backup-error.ts';
import { readChain } from './chain.ts';
import { type BackupWorkOptions, eachShard } from './each-shard.ts';
import { type ManifestContents, signatureError } from './manifest.ts';
import { mergeRecords } from './merge-records.ts';
import { shardFileName } from './names.ts';
import { readPageFile } from './page-file.ts';
import type { BackupStore, RestoreSource } from './ports.ts';

/** The options of `openBackup`. */
export interface OpenBackupOptions extends BackupWorkOptions {
  /** An ML-DSA public key in PEM form. A backup without a valid signature by it is rejected. */
  readonly verifyKey?: string | Uint8Array | undefined;
  /**
   * Checks only the manifests. Each other file is checked against its SHA-256 when it has been read to its end.
   * @internal
   */
  readonly deferChecks?: boolean | undefined;
}

const openBackupRules: OptionRules<OpenBackupOptions> = {
  options: { verifyKey: 'value', deferChecks: 'boolean', onProgress: 'value', signal: 'value' },
};

async function* readSystemItems(
  store: BackupStore,
  manifest: ManifestContents,
  shard: number,
): AsyncGenerator<BackupSystemItem> {
  const file = must(manifest.shards[shard], 'the backup has no such shard').system;
  if (file === undefined) return;
  for await (const page of readPageFile(store, shardFileName(manifest.id, shard, 'system'), file))
    yield* page.systemItems;
}

/**
 * Verifies a backup and returns its contents. Verification reads every file that a restore needs, checks its
 * checksum, and compares the merged records with the digest that each shard had in the cluster.
 */
export function openBackup(
  store: BackupStore,
  id: string,
  options?: OpenBackupOptions,
): Promise<RestoreSource>;
export async function openBackup(
  store: BackupStore,
  id: string,
  options: OpenBackupOptions = {},
  ...rest: unknown[]
): Promise<RestoreSource> {
  checkNoSurplus('openBackup', 3, rest);
  checkOptions('openBackup', options, openBackupRules);
  const { verifyKey } = options;
  const chain = await readChain(store, id);
  const error = verifyKey === undefined ? undefined : signatureError(chain[0], verifyKey);
  if (error !== undefined) throw error;
  const source = await verifyChain(store, chain, options);
  if (chain[0].signature === undefined) return source;
  return { ...source, signature: verifyKey === undefined ? 'unchecked' : 'verified' };
}

export async function verifyChain(
  store: BackupStore,
  chain: readonly [ManifestContents, ...ManifestContents[]],
  options: OpenBackupOptions,
): Promise<RestoreSource> {
  const [manifest] = chain;
  const { id } = manifest;
  const source: RestoreSource = {
    backupId: id,
    auth: manifest.auth,
    prefixPlacements: manifest.prefixPlacements ?? [],
    clusterId: manifest.clusterId,
    shardCount: manifest.shards.length,
    ...(manifest.origins && { origins: manifest.origins }),
    shards: manifest.shards.map(({ mark }) => mark),
    systemItems: (shard) => readSystemItems(store, manifest, shard),
    records: (shard, prefixes) => mergeRecords(store, chain, shard, prefixes),
  };
  if (options.deferChecks === true) return source;
  await verifySource(source, options, (shard) =>
    corruptFile(shardFileName(id, shard, 'records'), "its records do not match the shard's digest"),
  );
  return source;
}

/** Reads all of a source, and compares the records of each shard with its digest. */
export async function verifySource(
  source: RestoreSource,
  options: BackupWorkOptions,
  mismatch: (shard: number) => Error,
): Promise<void> {
  const id = source.backupId;
  const hasher = await sharedHasher();
  await eachShard({ id, phase: 'verifying' }, source.shards, options, async (mark, advance) => {
    const digest = new RecordDigest(hasher);
    let count = 0;
    for await (const records of source.records(mark.shard)) {
      for (const record of records) digest.add(record);
      count += records.length;
      advance(records.length);
    }
    const { hi, lo } = digest.value();
    if (count !== mark.records || hi !== mark.recordDigest.hi || lo !== mark.recordDigest.lo)
      throw mismatch(mark.shard);
    for await (const _ of source.systemItems(mark.shard)) advance(0);
  });
}
