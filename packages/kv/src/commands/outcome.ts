import type { Writer } from '@flotilla/base';
import { assert, EMPTY_BYTES, putU32, unreachable } from '@flotilla/base';
import {
  Status,
  type TransactionFailure,
  writeConflict,
  writeNotReady,
  writeOk,
  writeStatus,
} from '@flotilla/wire';
import { setU16 } from '../records/fields.ts';

/**
 * The results of executed commands, which session rows store. `extra` is the new value for an increment,
 * count u32 · next bytes16 for a range delete, reason u8 · shard u16 · index u32 for a failed transaction, and
 * the results of its increments for another. From format 4, a violated bound appends the current value.
 */
export type StoredStatus =
  | typeof Status.ok
  | typeof Status.conflict
  | typeof Status.notReady
  | typeof Status.notANumber
  | typeof Status.overflow
  | typeof Status.outOfRange
  | typeof Status.tooLarge
  | typeof Status.rangeDeleted
  | typeof Status.transactionFailed;

export interface Outcome {
  status: StoredStatus;
  /** ok, rangeDeleted: the new version. conflict: the actual one. Otherwise 0. */
  version: number;
  extra: Uint8Array;
}

export function emptyOutcome(): Outcome {
  return { status: Status.ok, version: 0, extra: EMPTY_BYTES };
}

/** The command has met a cold value. Once this is recorded, no delayed copy can execute it. */
export const COLD_OUTCOME: Readonly<Outcome> = { status: Status.notReady, version: 0, extra: EMPTY_BYTES };

const FAILURE_BYTES = 7;

export function failedTransaction(
  reason: TransactionFailure,
  shard = 0,
  index = 0,
  number = 0,
  current: Uint8Array = EMPTY_BYTES,
): Outcome {
  const extra = new Uint8Array(FAILURE_BYTES + current.length);
  extra.set(current, FAILURE_BYTES);
  extra[0] = reason;
  setU16(extra, 1, shard);
  putU32(extra, 3, index);
  return { status: Status.transactionFailed, version: number, extra };
}

export function writeOutcome(out: Writer, outcome: Readonly<Outcome>): void {
  switch (outcome.status) {
    case Status.ok:
      writeOk(out, outcome.version, outcome.extra);
      return;
    case Status.conflict:
      writeConflict(out, outcome.version);
      return;
    case Status.notReady:
      writeNotReady(out, 'recalling');
      return;
    case Status.rangeDeleted:
      out.u8(Status.rangeDeleted);
      out.u53(outcome.version);
      out.raw(outcome.extra);
      return;
    case Status.transactionFailed: {
      const current = outcome.extra.subarray(FAILURE_BYTES);
      out.u8(current.length === 0 ? Status.transactionFailed : Status.transactionFailedWithValue);
      out.raw(outcome.extra.subarray(0, FAILURE_BYTES));
      out.u53(outcome.version);
      if (current.length > 0) out.bytes16(current);
      return;
    }
    case Status.outOfRange:
      out.u8(outcome.extra.length === 0 ? Status.outOfRange : Status.outOfRangeWithValue);
      if (outcome.extra.length > 0) out.bytes16(outcome.extra);
      return;
    case Status.notANumber:
    case Status.overflow:
    case Status.tooLarge:
      writeStatus(out, outcome.status);
      return;
    default:
      unreachable(outcome.status);
  }
}

export function isStoredStatus(status: number): status is StoredStatus {
  return (
    status === Status.ok ||
    status === Status.conflict ||
    status === Status.notReady ||
    (status >= Status.notANumber && status <= Status.tooLarge) ||
    status === Status.outOfRange ||
    status === Status.rangeDeleted ||
    status === Status.transactionFailed
  );
}

export function toStoredStatus(status: number): StoredStatus {
  assert(isStoredStatus(status), () => `invalid result status ${status} in a session row`);
  return status;
}
