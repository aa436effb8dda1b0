import type { Reader } from '@flotilla/base';
import {
  bytes16,
  code,
  list,
  message,
  struct,
  u16,
  u53,
  type ValueOf,
  variants,
  withSentinel,
} from '../layout.ts';
import { limits } from '../limits.ts';
import { CURSOR_BYTES_MAX, digest } from '../moves/move-entries.ts';
import { type BackupPage, readBackupPage } from './backup-items.ts';
import { withDivisions } from './divisions.ts';

/**
 * What a backup asks of a data group. Since format 2.
 *
 *   backup frame:  request u32 · gid u32 · step u8 · attempt u53 · fields of the step
 *   results:       status u8 · fields of the step, if the status is `ok`
 *
 * `mark`, `renew` and `unmark` become entries of kind `EntryBody.backup`, whose body starts at the step. `confirm` is a
 * linearizable read; with attempt 0 it only surveys the shards. Any replica that has the mark answers `page`.
 */

/** Times in ms. Apply depends on `markLife`. */
export const backupLimits = {
  /** A mark is dropped after this much log time without a renewal. */
  markLife: 60_000,
  renewEvery: 2_000,
  /** Another backup replaces marks that it has not seen renewed for this long. */
  abandonedAfter: 7_000,
  /** A leader drops the marks of its group once their images are larger. */
  imageBytes: 1_073_741_824,
  /** The same limit while the disk of a replica is full. */
  imageBytesOnFullDisk: 1_048_576,
  /** The longest that a leader delays writes between `mark` and `confirm`, besides two round trips. */
  hold: 500,
  /** A page ends with the first item that reaches this size. */
  pageBytes: 262_144,
  idLength: 128,
} as const;

export const BackupStep = { mark: 1, renew: 2, unmark: 3, confirm: 4, page: 5 } as const;
export type BackupStep = (typeof BackupStep)[keyof typeof BackupStep];

const ALL_SHARDS = 0xffff;

const step = code(BackupStep, (step) => `backup step ${step} is not known here`);
const backupRequest = message(
  variants('step', step, {
    [BackupStep.mark]: { attempt: u53 },
    [BackupStep.renew]: { attempt: u53 },
    [BackupStep.unmark]: {
      attempt: u53,
      /** Undefined for all shards of the group. */
      shard: withSentinel(u16, ALL_SHARDS),
    },
    [BackupStep.confirm]: { attempt: u53 },
    [BackupStep.page]: {
      attempt: u53,
      shard: u16,
      /** The revision of the mark. */
      revision: u53,
      /** The version above which records are sent with their value. */
      valuesAbove: u53,
      /** Empty for the first page. */
      cursor: bytes16(CURSOR_BYTES_MAX),
    },
  }),
);
export type BackupRequest = ValueOf<typeof backupRequest>;
export const writeBackupRequest = backupRequest.write;
export const readBackupRequest = backupRequest.read;

type RequestOf<Step extends keyof typeof BackupStep> = Extract<
  BackupRequest,
  { step: (typeof BackupStep)[Step] }
>;
export type BackupPageRead = RequestOf<'page'>;
export type BackupEntry = RequestOf<'mark' | 'renew' | 'unmark'>;
export type BackupRead = RequestOf<'confirm' | 'page'>;

export const BackupStatus = {
  ok: 80,
  /** A later backup has marked the shards. */
  superseded: 81,
  /** The shard has no mark of this attempt. */
  markLost: 82,
  /** A restore has closed a shard of the group. */
  restoring: 83,
} as const;
export type BackupStatus = (typeof BackupStatus)[keyof typeof BackupStatus];
export const readBackupStatus = code(
  BackupStatus,
  (status) => `backup status ${status} is not known here`,
).read;

/** A serving shard in the result of `confirm`. */
const shardPosition = withDivisions(
  struct({
    shard: u16,
    revision: u53,
    time: u53,
    /** The highest attempt that has reached the shard. */
    attempt: u53,
    /** The log time at which its mark is dropped; 0 if it has none. */
    markExpiresAt: u53,
  }),
);
export type ShardPosition = ValueOf<typeof shardPosition>;

const shardPositions = list(shardPosition, limits.shardCountMax);
export const writeShardPositions = shardPositions.write;
export const readShardPositions = shardPositions.read;

/** A shard in the result of `mark`. */
const markedShard = struct({ shard: u16, revision: u53, recordDigest: digest, records: u53, bytes: u53 });
export type MarkedShard = ValueOf<typeof markedShard>;

const markedShards = list(markedShard, limits.shardCountMax);
export const writeMarkedShards = markedShards.write;
export const readMarkedShards = markedShards.read;

/** The result of `page`: the page, then the cursor of the next one as bytes16, which is empty after the last. */
export interface BackupPageResult {
  readonly page: BackupPage;
  readonly next: Uint8Array | undefined;
}

export function isBackupRead(request: BackupRequest): request is BackupRead {
  return request.step === BackupStep.confirm || request.step === BackupStep.page;
}

export function readBackupPageResult(from: Reader): BackupPageResult {
  const page = readBackupPage(from);
  const next = from.bytes16(CURSOR_BYTES_MAX);
  return { page, next: next.length === 0 ? undefined : next };
}
