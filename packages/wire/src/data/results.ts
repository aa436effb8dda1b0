import { DecodeError, EMPTY_BYTES, putU53, type Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import { type Division, division as divisionLayout } from './extent.ts';
import { type MappedPage, readMappedPage } from './mapped-page.ts';
import { readPageEnd, type ScanStamp } from './scan-stamps.ts';
import { type WaitReason, waitDelays } from './wait-reasons.ts';

/**
 * The result of one command or read: status u8 · fields by status. Results are written directly into the
 * reply frame. Session rows store the same bytes, so a retry is answered by copying them.
 */

export const Status = {
  /** version u53 · value bytes32 (result of an increment, or those of a transaction; empty otherwise). */
  ok: 0,
  /** A condition failed: actual version u53 (0: absent). */
  conflict: 1,
  /** The shard is not here: gid u32 (0: unknown) · epoch u32 of the owner, as far as known. */
  wrongGroup: 2,
  /** The shard moved: gid u32 · epoch u32. */
  moved: 3,
  /** The operation must wait: retry after ms u16, which also identifies the `WaitReason`. */
  notReady: 4,
  sessionExpired: 5,
  belowFloor: 6,
  /** The session is ahead of the shard's log time, or the sequence number and floor are inconsistent. */
  badSession: 7,
  /** The shard has reached its session limit: retry after ms u16. */
  tooManySessions: 8,
  /** The stored value is not a decimal int64, or the increment is not: nothing changed. */
  notANumber: 9,
  overflow: 10,
  /** The result would exceed the value size limit. */
  tooLarge: 11,
  /** Rejected by the leader or by the limits of the format: reason text. */
  refused: 12,
  /** Range delete: version u53 · count u32 · next key bytes16 (empty: done). */
  rangeDeleted: 13,
  /** Read: version u53 · createVersion u53 · value bytes32. */
  record: 14,
  absent: 15,
  /** Read: count u32 · (key bytes16 · version u53 · createVersion u53 · value bytes32)… · more u8 · [stamp]. */
  page: 16,
  /** The leader is throttling writes to this shard: retry after ms u16. */
  throttled: 17,
  /** Read: no visible record up to this key; resume the scan there: next key bytes16. */
  gap: 18,
  /** Like `page`, with the remaining ms u53 (0: no expiry) after each value. It is decoded as a `page`. */
  pageWithTtl: 19,
  /** The shard has split since the request's depth: its depth u8 · epoch u32 · revision at the split u53. */
  split: 20,
  /** Read: a merged scan is not possible now; scan each of its shards separately. Also declines a mapped scan. */
  notMerged: 21,
  /** Peek: the value is cold: version u53 · createVersion u53 · length of the value u32. */
  coldRecord: 22,
  /** Count: records u32 · next key bytes16 (empty: done). Since format 4. */
  counted: 23,
  /** Like `split`, and decoded as such, followed by the rule and the new number. */
  splitWithDivision: 24,
  /** Read: the result of a mapped scan; see `mapped-page.ts`. */
  mappedPage: 25,
  /** The caller lacks a permission: reason text. */
  denied: 28,
  /** A transaction command failed: `TransactionFailure` u8 · shard u16 · index u32 · number u53. Since format 2. */
  transactionFailed: 64,
  /** The result of an increment would be outside its bounds: nothing changed. Since format 3. */
  outOfRange: 65,
  /** Like `outOfRange`, and decoded as such, followed by the current value bytes16. Only for entries since format 4. */
  outOfRangeWithValue: 66,
  /** The same extension of `transactionFailed`. */
  transactionFailedWithValue: 67,
  /** The session has never executed a command in this shard, and never will. Only for entries since format 4. */
  sessionTooOld: 70,
  /** The shard has no such feed, or not all events after the position. Since format 2. */
  cursorExpired: 72,
  /** The shard has reached its limit of feeds. Since format 2. */
  tooManyFeeds: 73,
  /** The events of a shard, in the results of a poll; see `watch.ts`. */
  events: 74,
  /** A read of a snapshot whose pin has ended: reason u8; see `read-snapshots.ts`. */
  pinLost: 75,
} as const;
export type Status = (typeof Status)[keyof typeof Status];

/** Unless noted, the session row records the failure, which proves that the attempt never commits. */
export const TransactionFailure = {
  /** Check `index` of `shard` does not hold; `number` is the key's version. */
  check: 1,
  /** The command would examine too many records. */
  tooLarge: 2,
  /** The attempt was settled before its commit. Also the answer of `settle` if there is no decision. */
  aborted: 3,
  /** The group does not serve `shard`, or that shard has split to depth `index` at epoch `number`. */
  replan: 4,
  /** The session has expired. Not recorded: an earlier copy of the command may have executed, but no later one can. */
  sessionExpired: 5,
  /** Not recorded: the session is ahead of log time, so a later copy of the command may execute. */
  sessionAhead: 6,
  /** From here on: write `index` of `shard` is an increment or an append that cannot be applied. Since format 3. */
  notANumber: 7,
  overflow: 8,
  valueTooLarge: 9,
  outOfRange: 10,
} as const;
export type TransactionFailure = (typeof TransactionFailure)[keyof typeof TransactionFailure];

export interface FailedTransaction {
  readonly status: typeof Status.transactionFailed;
  readonly reason: TransactionFailure;
  readonly shard: number;
  readonly index: number;
  readonly number: number;
  /** The value at which an increment violated its bounds. */
  readonly current?: Uint8Array;
}

/** The command was not executed, and may be sent again after a while. */
export type WaitStatus = typeof Status.notReady | typeof Status.tooManySessions | typeof Status.throttled;

export type Result =
  | FailedTransaction
  | { readonly status: typeof Status.outOfRange; readonly current?: Uint8Array }
  | {
      readonly status: typeof Status.split;
      readonly depth: number;
      readonly epoch: number;
      readonly revision: number;
      readonly division?: Division;
    }
  | { readonly status: typeof Status.ok; readonly version: number; readonly value: Uint8Array }
  | { readonly status: typeof Status.conflict; readonly version: number }
  | {
      readonly status: typeof Status.wrongGroup | typeof Status.moved;
      readonly gid: number;
      readonly epoch: number;
    }
  | { readonly status: WaitStatus; readonly retryAfterMs: number }
  | { readonly status: typeof Status.refused | typeof Status.denied; readonly why: string }
  | {
      readonly status: typeof Status.rangeDeleted;
      readonly version: number;
      readonly count: number;
      readonly next: Uint8Array;
    }
  | {
      readonly status: typeof Status.record;
      readonly version: number;
      readonly createVersion: number;
      readonly value: Uint8Array;
    }
  | {
      readonly status: typeof Status.coldRecord;
      readonly version: number;
      readonly createVersion: number;
      readonly size: number;
    }
  | {
      readonly status: typeof Status.page;
      readonly records: readonly PageRecord[];
      readonly more: boolean;
      readonly stamp?: ScanStamp;
    }
  | { readonly status: typeof Status.mappedPage; readonly page: MappedPage }
  | { readonly status: typeof Status.counted; readonly count: number; readonly next: Uint8Array }
  | { readonly status: typeof Status.pinLost; readonly reason: number }
  | { readonly status: typeof Status.gap; readonly next: Uint8Array }
  | {
      readonly status:
        | typeof Status.sessionExpired
        | typeof Status.belowFloor
        | typeof Status.sessionTooOld
        | typeof Status.badSession
        | typeof Status.notANumber
        | typeof Status.overflow
        | typeof Status.tooLarge
        | typeof Status.cursorExpired
        | typeof Status.tooManyFeeds
        | typeof Status.notMerged
        | typeof Status.absent;
    };

export interface PageRecord {
  readonly key: Uint8Array;
  readonly version: number;
  readonly createVersion: number;
  readonly value: Uint8Array;
  /** Remaining ms, or infinity. Only if the read asked for it. */
  readonly ttl?: number;
}

export function writeOk(out: Writer, version: number, value: Uint8Array = EMPTY_BYTES): void {
  out.u8(Status.ok);
  out.u53(version);
  out.bytes32(value);
}

export function writeConflict(out: Writer, version: number): void {
  out.u8(Status.conflict);
  out.u53(version);
}

export function writeRedirect(
  out: Writer,
  status: typeof Status.wrongGroup | typeof Status.moved,
  gid: number,
  epoch: number,
): void {
  out.u8(status);
  out.u32(gid);
  out.u32(epoch);
}

/** The depth that a split gave the lower half, the epoch of both halves, and the last revision of their parent. */
export interface SplitPoint {
  readonly depth: number;
  readonly epoch: number;
  readonly revision: number;
  /** Absent for a doubling. */
  readonly division?: Division;
}

export function writeSplit(out: Writer, { depth, epoch, revision, division }: SplitPoint): void {
  out.u8(division === undefined ? Status.split : Status.splitWithDivision);
  out.u8(depth);
  out.u32(epoch);
  out.u53(revision);
  if (division !== undefined) divisionLayout.write(out, division);
}

export function writeWait(out: Writer, status: WaitStatus, retryAfterMs: number): void {
  out.u8(status);
  out.u16(retryAfterMs);
}

export function writeNotReady(out: Writer, reason: WaitReason): void {
  writeWait(out, Status.notReady, waitDelays[reason]);
}

export function writeRefused(out: Writer, why: string): void {
  out.u8(Status.refused);
  out.text(why);
}

/** Writes the result of a denied command. */
export function writeDenied(out: Writer, why: string): void {
  out.u8(Status.denied);
  out.text(why);
}

/** Writes a status that has no fields. */
export function writeStatus(
  out: Writer,
  status:
    | typeof Status.sessionExpired
    | typeof Status.belowFloor
    | typeof Status.sessionTooOld
    | typeof Status.badSession
    | typeof Status.notANumber
    | typeof Status.overflow
    | typeof Status.outOfRange
    | typeof Status.tooLarge
    | typeof Status.cursorExpired
    | typeof Status.tooManyFeeds
    | typeof Status.notMerged
    | typeof Status.absent,
): void {
  out.u8(status);
}

export function writeRangeDeleted(out: Writer, version: number, count: number, next: Uint8Array): void {
  out.u8(Status.rangeDeleted);
  out.u53(version);
  out.u32(count);
  out.bytes16(next);
}

export function writeRecord(out: Writer, version: number, createVersion: number, value: Uint8Array): void {
  out.u8(Status.record);
  out.u53(version);
  out.u53(createVersion);
  out.bytes32(value);
}

export function writeColdRecord(out: Writer, version: number, createVersion: number, size: number): void {
  out.u8(Status.coldRecord);
  out.u53(version);
  out.u53(createVersion);
  out.u32(size);
}

export function writeGap(out: Writer, next: Uint8Array): void {
  out.u8(Status.gap);
  out.bytes16(next);
}

export function writeCounted(out: Writer, count: number, next: Uint8Array): void {
  out.u8(Status.counted);
  out.u32(count);
  out.bytes16(next);
}

/** Begins a page. Returns the offset to pass to {@link endPage}. */
export function beginPage(out: Writer, withTtl = false): number {
  out.u8(withTtl ? Status.pageWithTtl : Status.page);
  return out.reserve(4);
}

export function writePageRecord(
  out: Writer,
  key: Uint8Array,
  version: number,
  createVersion: number,
  value: Uint8Array,
): void {
  // One reservation, because a cached scan does little else.
  const at = out.reserve(key.length + value.length + 22);
  const { bytes } = out;
  const keyEnd = at + 2 + key.length;
  out.patchU16(at, key.length);
  bytes.set(key, at + 2);
  putU53(bytes, keyEnd, version);
  putU53(bytes, keyEnd + 8, createVersion);
  out.patchU32(keyEnd + 16, value.length);
  bytes.set(value, keyEnd + 20);
}

export function endPage(out: Writer, countAt: number, count: number, more: boolean): void {
  out.patchU32(countAt, count);
  out.bool(more);
}

function readFailure(from: Reader): TransactionFailure {
  const reason = from.u8();
  if (reason >= TransactionFailure.check && reason <= TransactionFailure.outOfRange)
    return reason as TransactionFailure;
  throw new DecodeError(`transaction failure ${reason} is not known here`, { reason });
}

/** Reads one result; byte fields are views into the reader's bytes. */
export function readResult(from: Reader): Result {
  const status = from.u8() as Status;
  switch (status) {
    case Status.ok:
      return { status, version: from.u53(), value: from.bytes32(limits.batchBytes) };
    case Status.conflict:
      return { status, version: from.u53() };
    case Status.wrongGroup:
    case Status.moved:
      return { status, gid: from.u32(), epoch: from.u32() };
    case Status.notReady:
    case Status.tooManySessions:
    case Status.throttled:
      return { status, retryAfterMs: from.u16() };
    case Status.refused:
    case Status.denied:
      return { status, why: from.text(1024) };
    case Status.rangeDeleted:
      return { status, version: from.u53(), count: from.u32(), next: from.bytes16(limits.keyBytes + 1) };
    case Status.record:
      return {
        status,
        version: from.u53(),
        createVersion: from.u53(),
        value: from.bytes32(limits.batchBytes),
      };
    case Status.coldRecord:
      return { status, version: from.u53(), createVersion: from.u53(), size: from.u32() };
    case Status.page:
    case Status.pageWithTtl: {
      const count = from.count(limits.scanPageRecords, 22);
      const records: PageRecord[] = [];
      for (let at = 0; at < count; at++) {
        const record = {
          key: from.bytes16(limits.keyBytes),
          version: from.u53(),
          createVersion: from.u53(),
          value: from.bytes32(limits.batchBytes),
        };
        records.push(
          status === Status.page ? record : { ...record, ttl: from.u53() || Number.POSITIVE_INFINITY },
        );
      }
      return { status: Status.page, records, ...readPageEnd(from) };
    }
    case Status.mappedPage:
      return { status, page: readMappedPage(from) };
    case Status.outOfRangeWithValue:
      return { status: Status.outOfRange, current: from.bytes16(limits.keyBytes) };
    case Status.transactionFailed:
    case Status.transactionFailedWithValue:
      return {
        status: Status.transactionFailed,
        reason: readFailure(from),
        shard: from.u16(),
        index: from.u32(),
        number: from.u53(),
        ...(status === Status.transactionFailed ? {} : { current: from.bytes16(limits.keyBytes) }),
      };
    case Status.splitWithDivision:
      return {
        status: Status.split,
        depth: from.u8(),
        epoch: from.u32(),
        revision: from.u53(),
        division: divisionLayout.read(from),
      };
    case Status.split:
      return { status, depth: from.u8(), epoch: from.u32(), revision: from.u53() };
    case Status.counted:
      return { status, count: from.u32(), next: from.bytes16(limits.keyBytes) };
    case Status.pinLost:
      return { status, reason: from.u8() };
    case Status.gap:
      return { status, next: from.bytes16(limits.keyBytes) };
    case Status.sessionExpired:
    case Status.belowFloor:
    case Status.sessionTooOld:
    case Status.badSession:
    case Status.notANumber:
    case Status.overflow:
    case Status.outOfRange:
    case Status.tooLarge:
    case Status.cursorExpired:
    case Status.tooManyFeeds:
    case Status.notMerged:
    case Status.absent:
      return { status };
    default:
      // An unknown status has an unknown length, so it cannot be skipped.
      throw new DecodeError(`result status ${status} is not known here`, { status });
  }
}
