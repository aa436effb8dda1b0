import { DecodeError, type Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import { CURSOR_BYTES_MAX } from '../moves/move-entries.ts';
import { type BackupPage, readBackupPage, type ShardMark } from './backup-items.ts';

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

interface Step<S extends BackupStep> {
  readonly step: S;
  readonly attempt: number;
}

export interface Unmark extends Step<typeof BackupStep.unmark> {
  /** Undefined for all shards of the group. */
  readonly shard: number | undefined;
}

export interface BackupPageRead extends Step<typeof BackupStep.page> {
  readonly shard: number;
  /** The revision of the mark. */
  readonly revision: number;
  /** Only records with a higher version are sent with their value. */
  readonly valuesAbove: number;
  /** Empty for the first page. */
  readonly cursor: Uint8Array;
}

export type BackupEntry = Step<typeof BackupStep.mark> | Step<typeof BackupStep.renew> | Unmark;
export type BackupRead = Step<typeof BackupStep.confirm> | BackupPageRead;
export type BackupRequest = BackupEntry | BackupRead;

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

/** A serving shard in the result of `confirm`. */
export interface ShardPosition {
  readonly shard: number;
  readonly revision: number;
  readonly time: number;
  /** The highest attempt that has reached the shard. */
  readonly attempt: number;
  /** The log time at which its mark is dropped; 0 if it has none. */
  readonly markExpiresAt: number;
}

/** A shard in the result of `mark`. */
export type MarkedShard = Omit<ShardMark, 'time'>;

/** The result of `page`: the page, then the cursor of the next one as bytes16, which is empty after the last. */
export interface BackupPageResult {
  readonly page: BackupPage;
  readonly next: Uint8Array | undefined;
}

const ALL_SHARDS = 0xffff;

export function isBackupRead(request: BackupRequest): request is BackupRead {
  return request.step === BackupStep.confirm || request.step === BackupStep.page;
}

export function writeBackupRequest(out: Writer, request: BackupRequest): void {
  out.u8(request.step);
  out.u53(request.attempt);
  if (request.step === BackupStep.unmark) out.u16(request.shard ?? ALL_SHARDS);
  if (request.step !== BackupStep.page) return;
  out.u16(request.shard);
  out.u53(request.revision);
  out.u53(request.valuesAbove);
  out.bytes16(request.cursor);
}

/** Reads to the end of the input. Throws `DecodeError`. */
export function readBackupRequest(from: Reader): BackupRequest {
  const request = readFields(from, from.u8(), from.u53());
  from.expectEnd();
  return request;
}

function readFields(from: Reader, step: number, attempt: number): BackupRequest {
  switch (step) {
    case BackupStep.mark:
    case BackupStep.renew:
    case BackupStep.confirm:
      return { step, attempt };
    case BackupStep.unmark: {
      const shard = from.u16();
      return { step, attempt, shard: shard === ALL_SHARDS ? undefined : shard };
    }
    case BackupStep.page:
      return {
        step,
        attempt,
        shard: from.u16(),
        revision: from.u53(),
        valuesAbove: from.u53(),
        cursor: from.bytes16(CURSOR_BYTES_MAX),
      };
    default:
      throw new DecodeError(`backup step ${step} is not known here`, { step });
  }
}

export function readBackupStatus(from: Reader): BackupStatus {
  const status = from.u8();
  const known = Object.values(BackupStatus).find((each) => each === status);
  if (known === undefined) throw new DecodeError(`backup status ${status} is not known here`, { status });
  return known;
}

export function writeMarkedShards(out: Writer, shards: readonly MarkedShard[]): void {
  out.u32(shards.length);
  for (const { shard, revision, recordDigest, records, bytes } of shards) {
    out.u16(shard);
    out.u53(revision);
    out.u32(recordDigest.hi);
    out.u32(recordDigest.lo);
    out.u53(records);
    out.u53(bytes);
  }
}

export function readMarkedShards(from: Reader): MarkedShard[] {
  return Array.from({ length: from.count(limits.shardCountMax, 34) }, () => ({
    shard: from.u16(),
    revision: from.u53(),
    recordDigest: { hi: from.u32(), lo: from.u32() },
    records: from.u53(),
    bytes: from.u53(),
  }));
}

export function writeShardPositions(out: Writer, shards: readonly ShardPosition[]): void {
  out.u32(shards.length);
  for (const { shard, revision, time, attempt, markExpiresAt } of shards) {
    out.u16(shard);
    out.u53(revision);
    out.u53(time);
    out.u53(attempt);
    out.u53(markExpiresAt);
  }
}

export function readShardPositions(from: Reader): ShardPosition[] {
  return Array.from({ length: from.count(limits.shardCountMax, 34) }, () => ({
    shard: from.u16(),
    revision: from.u53(),
    time: from.u53(),
    attempt: from.u53(),
    markExpiresAt: from.u53(),
  }));
}

export function readBackupPageResult(from: Reader): BackupPageResult {
  const page = readBackupPage(from);
  const next = from.bytes16(CURSOR_BYTES_MAX);
  return { page, next: next.length === 0 ? undefined : next };
}
