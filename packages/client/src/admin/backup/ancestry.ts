import { createHash } from 'node:crypto';
import { isCount } from '@flotilla/base';
import { BackupError, corruptFile, isNotFound } from './backup-error.ts';
import { type BackupInfo, infoOf, readStart } from './backup-info.ts';
import { type Manifest, readManifest, signatureError } from './manifest.ts';
import { ancestryName } from './names.ts';
import type { Ancestry, BackupStore } from './ports.ts';
import { isValidSignature } from './signature.ts';
import { readJson, writeJson } from './store-io.ts';

/**
 * The file that proves which backups and points a backup continues (docs/internals/backups.md#timelines). It is separate from the manifest, because
 * released versions reject a manifest with unknown fields.
 */

/** What the small files of a complete backup say about it. */
export interface BackupDescription {
  readonly info: BackupInfo;
  readonly manifest: Manifest;
  /** Undefined in a backup of a version before 0.6.0, and an error if the file is unusable. */
  readonly ancestry: Ancestry | BackupError | undefined;
}

/** The checksum also covers the manifest, so the file is valid for no other backup. */
function checksumOf(ancestry: Ancestry, manifestSha256: string): string {
  return createHash('sha256').update(manifestSha256).update(JSON.stringify(ancestry)).digest('hex');
}

/** The prefix keeps the signature from being valid for a manifest or a point. */
function signedText(sha256: string): string {
  return `ancestry ${sha256}`;
}

export function writeAncestry(
  store: BackupStore,
  manifest: Pick<Manifest, 'id' | 'sha256'>,
  ancestry: Ancestry,
  sign?: (text: string) => string,
): Promise<void> {
  const sha256 = checksumOf(ancestry, manifest.sha256);
  return writeJson(store, ancestryName(manifest.id), {
    sha256,
    signature: sign?.(signedText(sha256)),
    ancestry,
  });
}

/** Unknown fields are accepted, so that a later version can add some. */
function isAncestry(value: unknown): value is Ancestry {
  const { ancestors, since, restoredFrom = '' } = (value ?? {}) as Ancestry;
  return (
    isCount(since) &&
    typeof restoredFrom === 'string' &&
    Array.isArray(ancestors) &&
    ancestors.every(
      (each) =>
        typeof each?.id === 'string' && isCount(each.pointsUntil) && typeof each.isClosed === 'boolean',
    )
  );
}

async function readAncestry(
  store: BackupStore,
  manifest: Manifest,
  verifyKey: string | Uint8Array | undefined,
): Promise<Ancestry | undefined> {
  const name = ancestryName(manifest.id);
  let file: unknown;
  try {
    file = await readJson(store, name);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    if ((await readStart(store, manifest.id)).hasAncestry) throw corruptFile(name, 'it is missing');
    return undefined;
  }
  const { sha256, signature, ancestry } = (file ?? {}) as Readonly<Record<string, unknown>>;
  if (!isAncestry(ancestry) || sha256 !== checksumOf(ancestry, manifest.sha256))
    throw corruptFile(name, 'its checksum does not match');
  // A backup with an earlier signing key keeps its place in the timeline. It is refused if it is opened.
  const needsSignature = verifyKey !== undefined && signatureError(manifest, verifyKey) === undefined;
  if (needsSignature && !isValidSignature(verifyKey, signedText(sha256), String(signature)))
    throw new BackupError('bad-signature', `the backup file ${name} was changed: use another copy of it`);
  return ancestry;
}

export async function describeBackup(
  store: BackupStore,
  id: string,
  verifyKey?: string | Uint8Array,
): Promise<BackupDescription> {
  const manifest = await readManifest(store, id);
  const ancestry = await readAncestry(store, manifest, verifyKey).catch((error: unknown) => {
    if (error instanceof BackupError) return error;
    throw error;
  });
  return { info: infoOf(manifest), manifest, ancestry };
}

/** Whether the list reaches back to a backup of the cluster, and yet does not have it. */
export function lacksAncestor(
  { ancestors, since }: Ancestry,
  backup: Pick<BackupInfo, 'id' | 'time'>,
): boolean {
  return backup.time >= since && !ancestors.some(({ id }) => id === backup.id);
}
