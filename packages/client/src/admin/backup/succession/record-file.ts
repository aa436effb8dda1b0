import { randomBytes } from 'node:crypto';
import { isCount } from '@flotilla/base';
import { BackupError, corruptFile } from '../backup-error.ts';
import { sha256Of } from '../checksums.ts';
import type { BackupStore } from '../ports.ts';
import { isValidSignature, signerOf } from '../signature.ts';
import { readJson, writeJson } from '../store-io.ts';
import type { RecordName, Statement, SuccessionRecord } from './record.ts';

/**
 * The file of a succession record. Its name shows whether an unreadable record matters.
 *
 *   succession/CLUSTER-TIME-KIND-TAG.json
 */

export const DIRECTORY = 'succession';
const FORMAT = 1;
const NAME = /^succession\/[0-9a-f]{32}-(\d{1,15})-(demotion|undo|takeover)-([0-9a-f]{16})\.json$/;

export interface RecordKeys {
  /** Signs new records. It also verifies, unless there is a `verifyKey`. */
  readonly signKey?: string | Uint8Array | undefined;
  readonly verifyKey?: string | Uint8Array | undefined;
  /** The cluster that reads. Its own takeovers need no signature. */
  readonly ownId?: string | undefined;
}

type Contents = Statement & { readonly clusterId: string; readonly predecessors: readonly string[] };

/** A cluster ID may have characters that a file name cannot. */
export function clusterName(clusterId: string): string {
  return sha256Of(clusterId).slice(0, 32);
}

export function parseRecordName(name: string): RecordName | undefined {
  const [, time, kind, tag] = NAME.exec(name) ?? [];
  return tag === undefined ? undefined : { name, tag, kind: kind as RecordName['kind'], time: Number(time) };
}

/** The checksum covers the name, so a record is valid for no other cluster or period. */
function checksumOf(name: string, record: unknown): string {
  return sha256Of(`${name}\n${JSON.stringify(record)}`);
}

/** The prefix keeps the signature from being valid for any other file. */
function signedText(sha256: string): string {
  return `succession ${sha256}`;
}

export function writeRecord(
  store: BackupStore,
  time: number,
  record: Contents,
  { signKey }: RecordKeys,
): Promise<void> {
  const tag = randomBytes(8).toString('hex');
  const name = `${DIRECTORY}/${clusterName(record.clusterId)}-${time}-${record.kind}-${tag}.json`;
  const sha256 = checksumOf(name, record);
  const signature = signKey === undefined ? undefined : signerOf(signKey)(signedText(sha256));
  return writeJson(store, name, { format: FORMAT, sha256, signature, record });
}

/** Unknown fields are accepted, so that a later version can add some. */
function isContents(value: unknown, kind: RecordName['kind']): value is Contents {
  const record = (value ?? {}) as Contents;
  if (record.kind !== kind || !Array.isArray(record.predecessors)) return false;
  if (record.kind === 'undo') return true;
  const hasPoint = typeof record.point?.id === 'string' && isCount(record.point.time);
  if (record.kind === 'demotion') return hasPoint && typeof record.positionsSha256 === 'string';
  return (
    (hasPoint || record.point === undefined) &&
    typeof record.successorId === 'string' &&
    typeof record.isExplicit === 'boolean'
  );
}

export async function readRecord(
  store: BackupStore,
  recordName: RecordName,
  { signKey, verifyKey = signKey, ownId }: RecordKeys,
): Promise<SuccessionRecord> {
  const { name, kind, tag, time } = recordName;
  const file = ((await readJson(store, name)) ?? {}) as Readonly<Record<string, unknown>>;
  const { format, sha256, signature, record } = file;
  if (typeof format === 'number' && format > FORMAT)
    throw new BackupError('newer-format', `a later version of Flotilla wrote ${name}: upgrade this command`);
  if (sha256 !== checksumOf(name, record) || !isContents(record, kind))
    throw corruptFile(name, 'its checksum does not match');
  // The commands of version 0.6.0 took no signing key, and their stored demotions and undos must stay valid.
  const needsSignature = record.kind === 'takeover' ? record.successorId !== ownId : signature !== undefined;
  if (
    verifyKey !== undefined &&
    needsSignature &&
    !isValidSignature(verifyKey, signedText(sha256), String(signature))
  )
    throw new BackupError(
      'bad-signature',
      `${name} is not signed by this key: check the key, or ${kind === 'takeover' ? 'run `flotilla standby take-over` on the new primary' : 'repeat the command that wrote it'} with --sign-key`,
    );
  return { ...record, name, tag, time };
}
