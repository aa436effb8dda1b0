import { DecodeError, Reader, Writer } from '@flotilla/base';
import {
  beginEntry,
  beginResults,
  type Command,
  checkCommandCount,
  ENTRY_FORMAT,
  type EntryBody,
  emptyCommand,
  endResults,
  hasSession,
  isFeedOp,
  Op,
  RestoreStep,
  readBatchHead,
  readCommand,
  readEntryHead,
  readResult,
  Status,
  shardOfField,
  TransactionFailure,
  writeBatchHead,
  writeDenied,
  writeMalformed,
  writeStatus,
} from '@flotilla/wire';
import { StandbyStep } from '@flotilla/wire/internal/standby';
import type { Access } from './access.ts';
import type { Caller } from './check-requests.ts';
import { Level, type Rights } from './rights.ts';
import { commandRules, type Need } from './rules.ts';
import { ownsSession } from './session-owner.ts';

/** The encoded results of denied commands, by ascending position in the client's batch. */
export type Denials = ReadonlyMap<number, Uint8Array>;

export interface CheckedWrites {
  /** The batch without its denied commands, which never reach the log. */
  readonly entry: Uint8Array;
  readonly denials: Denials | undefined;
  readonly hasFeedCommands: boolean;
}

const opNames = new Map(Object.entries(Op).map(([name, op]) => [op, name]));
const auditedRestoreSteps = ['begin', 'cancel', 'finish'] as const;
const auditedStandbySteps = ['claim', 'promote', 'open', 'reset'] as const;
const scratch: Command = emptyCommand();

/** Checks each command of a batch. If nothing is left to propose, writes the reply and returns undefined. */
export function checkWrites(
  caller: Caller,
  request: number,
  entry: Uint8Array,
  out: Writer,
): CheckedWrites | undefined {
  // Later formats can hold the steps of a restore, which are audited.
  if (entry[0] === ENTRY_FORMAT && caller.access.has('admin'))
    return { entry, denials: undefined, hasFeedCommands: false };
  let checked: CheckedWrites;
  try {
    checked = findDenials(caller, entry);
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
    writeMalformed(out, request, cause.message);
    return undefined;
  }
  const { denials } = checked;
  if (denials === undefined) return checked;
  if (denials.size < readEntryHead(entry).count) return { ...checked, entry: withoutDenied(entry, denials) };
  const lengthAt = beginResults(out, request);
  insertDenials(out, out.length, denials);
  endResults(out, lengthAt);
  return undefined;
}

/** Inserts the denials among the results that `out` holds from `resultsAt` on. */
export function insertDenials(out: Writer, resultsAt: number, denials: Denials): void {
  const results = Uint8Array.from(out.bytes.subarray(resultsAt, out.length));
  const from = new Reader(results);
  out.length = resultsAt;
  for (let position = 0; from.remaining > 0 || denials.has(position); position++) {
    const denial = denials.get(position);
    const start = from.at;
    if (denial === undefined) readResult(from);
    out.raw(denial ?? results.subarray(start, from.at));
  }
}

function findDenials(caller: Caller, entry: Uint8Array): CheckedWrites {
  const { access } = caller;
  const { rights } = access;
  const { count, bodyAt } = readEntryHead(entry);
  const from = new Reader(entry, bodyAt);
  const isOwnSession = ownsSession(rights, readBatchHead(from).session);
  checkCommandCount(count, from);
  let denials: Map<number, Uint8Array> | undefined;
  let hasFeedCommands = false;
  for (let position = 0; position < count; position++) {
    readCommand(from, scratch);
    hasFeedCommands ||= isFeedOp(scratch.op);
    const need = needOf(rights, scratch, isOwnSession);
    if (need !== undefined) {
      denials ??= new Map();
      denials.set(position, deny(caller, scratch.op, need));
    } else if (scratch.op === Op.restore) auditRestore(access, scratch);
  }
  from.expectEnd();
  return { entry, denials, hasFeedCommands };
}

function needOf(rights: Rights, command: Command, isOwnSession: boolean): Need | undefined {
  if (rights.level === Level.admin) return undefined;
  if (rights.level === Level.none) return 'user';
  if (!(command.op in commandRules)) return 'admin';
  return (
    commandRules[command.op](rights, command) ??
    (isOwnSession || !hasSession(command.op) ? undefined : 'session')
  );
}

/**
 * Returns the result of a denied command. A client also holds a session that is not its own if it connected before
 * its user was added. Such a session is reported as expired, which makes the client fetch a new one.
 */
function deny({ access }: Caller, op: Op, need: Need): Uint8Array {
  const message = access.deny(opNames.get(op) ?? `operation ${op}`, need);
  const out = new Writer(16 + message.length);
  if (need !== 'session') {
    writeDenied(out, message);
  } else if (hasSession(op)) {
    writeStatus(out, Status.sessionExpired);
  } else {
    out.u8(Status.transactionFailed);
    out.u8(TransactionFailure.sessionExpired);
    out.u16(0);
    out.u32(0);
    out.u53(0);
  }
  return out.take();
}

/** Writes the audit record for a step of a restore. Every shard receives the same steps, so shard 0 stands for all. */
function auditRestore(access: Access, { shard, value }: Command): void {
  const step =
    auditedRestoreSteps.find((name) => RestoreStep[name] === value[0]) ??
    auditedStandbySteps.find((name) => StandbyStep[name] === value[0]);
  if (shardOfField(shard) === 0 && step !== undefined) access.record('restore', 'allowed', { step });
}

function withoutDenied(entry: Uint8Array, denials: Denials): Uint8Array {
  const { format, kind, count, bodyAt } = readEntryHead(entry);
  const from = new Reader(entry, bodyAt);
  const out = new Writer(entry.length);
  beginEntry(out, kind as EntryBody, count - denials.size, format);
  writeBatchHead(out, readBatchHead(from));
  for (let position = 0; position < count; position++) {
    const start = from.at;
    readCommand(from, scratch);
    if (!denials.has(position)) out.raw(entry.subarray(start, from.at));
  }
  return out.finish();
}
