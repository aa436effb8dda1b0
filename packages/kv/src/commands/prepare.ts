import { DecodeError, Reader } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  type Command,
  type Commit,
  checkCommandCount,
  clearLeaderPart,
  commandBytes,
  commandFault,
  depthOfField,
  ENTRY_BYTES_MAX,
  ENTRY_FORMAT,
  EntryBody,
  type EntryHead,
  emptyCommand,
  hasSession,
  highestPeerShard,
  isRecoveryOp,
  isTransactionOp,
  limits,
  NO_WAITER,
  Op,
  type Prepare,
  partBytes,
  partsOf,
  type Reserve,
  readBatchHead,
  readCommand,
  readEntryHead,
  readTransactionCommand,
  refuseCommand,
  sessionLimits,
  shardOfField,
  stampEntry,
  WAITER_BYTES,
  waitDelays,
  waiterOf,
} from '@flotilla/wire';
import { isInExtent, type ShardLayout, shardCountAt } from '@flotilla/wire/internal/shard-map';
import { isPlaced, type ReservationGate } from '../transactions/admission.ts';
import { rangeDeleteKeys } from './executor.ts';

/** Lets the leader reject commands whose key does not hash to the shard that they name. */
export interface Placement {
  /** The shard count at depth 0. */
  readonly shardCount: number;
  /**
   * The shards that exist or that an open split creates; `shardCount` by default. A transaction that refers to another
   * one must wait, because no store could finish it.
   */
  readonly knownShards?: number;
  readonly hasher: Hasher;
  /** In the range layout, apply checks the keys instead. A leader may not yet know the extent of an arriving shard. */
  readonly layout?: ShardLayout;
}

/** Limits the memory that locks take on every replica. */
export interface LockGate {
  admitsLocks(command: Prepare | Reserve): boolean;
  /** Whether an `acquire` may get a place in the queue. Otherwise it runs as that of a caller which does not wait. */
  admitsWaiter(command: Command): boolean;
}

/** Admission control for valid commands. A command that is not admitted gets a `throttled` result. */
export interface Gates {
  /** Called for every command, with its size. */
  readonly admits?: ((shard: number, bytes: number) => boolean) | undefined;
  /** Decides whether to admit a range delete, given the maximum number of keys that it removes. */
  readonly admitsRange?: (shard: number, keysMax: number) => boolean;
  /** Called for each range delete that is admitted, with its position in the batch. The command is valid only during the call. */
  readonly onRangeDelete?: (command: Command, position: number) => void;
  /** Called for each other command with a key that is admitted. */
  readonly onWrite?: (key: Uint8Array) => void;
  /** Called for each prepare and commit that is admitted. Its byte fields are views of the entry. */
  readonly onTransaction?: (command: Prepare | Commit) => void;
  readonly locks?: LockGate;
  /** Called for each command that a reservation or `locks` refuses, with its position in the batch and the delay of its retry. */
  readonly onThrottled?: (position: number, delayMs: number) => void;
  /** Protects operations that transactions would starve. `now` returns the log time. */
  readonly reservations?: { readonly gate: ReservationGate; readonly now: () => number };
}

/** The delay of a transaction for whose locks there is no memory. */
const FULL_RETRY_MS = 100;

const scratch: Command = emptyCommand();

/**
 * Prepares a client batch for proposal, in place: clears the leader-only fields, marks the commands that must
 * not execute and sets the timestamp. Returns undefined on success. Otherwise returns why the whole batch is
 * rejected, and the entry must not be used.
 *
 * An invalid command is rejected individually. An undecodable batch is rejected as a whole, because its
 * command boundaries are unknown. `format` is the group's.
 */
export function prepareBatch(
  entry: Uint8Array,
  stamp: number,
  placement?: Placement,
  gates: Gates = {},
  format: number = ENTRY_FORMAT,
): string | undefined {
  if (entry.length > ENTRY_BYTES_MAX) return `a batch of ${entry.length} bytes (limit ${ENTRY_BYTES_MAX})`;
  try {
    const head = readEntryHead(entry);
    if (head.format < ENTRY_FORMAT || head.format > format)
      return `entry format ${head.format} (this group accepts ${format})`;
    if (head.kind !== EntryBody.clientBatch) return `an entry of kind ${head.kind} from a client`;
    clearLeaderPart(entry, head);
    validateCommands(entry, head, placement, gates);
  } catch (error) {
    if (error instanceof DecodeError) return error.message;
    throw error;
  }
  stampEntry(entry, stamp);
  return undefined;
}

function validateCommands(
  entry: Uint8Array,
  head: EntryHead,
  placement: Placement | undefined,
  gates: Gates,
): void {
  const { admits, admitsRange, reservations } = gates;
  const hashing = placement?.layout === 'range' ? undefined : placement;
  const knownShards = placement?.knownShards ?? hashing?.shardCount ?? limits.shardCountMax;
  const from = new Reader(entry, head.bodyAt);
  const batch = readBatchHead(from);
  if (batch.floor > Number.MAX_SAFE_INTEGER - sessionLimits.window) {
    throw new DecodeError(`a session floor of ${batch.floor} is too large`, { floor: batch.floor });
  }
  checkCommandCount(head.count, from);
  for (let at = 0; at < head.count; at++) {
    readCommand(from, scratch);
    if (isTransactionOp(scratch.op)) {
      if (!admitsTransaction(scratch, head.format, hashing, knownShards, gates, at))
        refuseCommand(entry, head, at);
      continue;
    }
    const isValid = !isInvalid(scratch, head.format, hashing);
    const isReserved =
      isValid &&
      hasSession(scratch.op) &&
      reservations?.gate.admitsWrite(scratch, batch, reservations.now) === false;
    if (isReserved) gates.onThrottled?.(at, waitDelays.locked);
    const isAdmitted =
      isValid &&
      !isReserved &&
      (admits === undefined || admits(shardOfField(scratch.shard), commandBytes(scratch))) &&
      (admitsRange === undefined ||
        scratch.op !== Op.deleteRange ||
        admitsRange(shardOfField(scratch.shard), rangeDeleteKeys(scratch)));
    if (!isAdmitted) refuseCommand(entry, head, at);
    else if (scratch.op === Op.deleteRange) gates.onRangeDelete?.(scratch, at);
    else if (wantsPlace(scratch) && gates.locks?.admitsWaiter(scratch) === false)
      scratch.value.fill(NO_WAITER, 0, WAITER_BYTES);
    if (isAdmitted && scratch.op !== Op.deleteRange && hasSession(scratch.op)) gates.onWrite?.(scratch.key);
  }
  from.expectEnd();
}

function wantsPlace({ op, value }: Command): boolean {
  return op === Op.acquire && waiterOf(value) !== NO_WAITER;
}

function isInvalid(command: Command, format: number, placement: Placement | undefined): boolean {
  if (commandFault(command, format) !== undefined) return true;
  return placement !== undefined && !isInShard(command, placement);
}

/** Whether the shard exists at the command's depth, and holds its key if it has one. */
export function isInShard({ op, key, shard: field }: Command, { shardCount, hasher }: Placement): boolean {
  const depth = depthOfField(field);
  if (op === Op.deleteRange || !hasSession(op)) return shardOfField(field) < shardCountAt(shardCount, depth);
  return isInExtent(shardCount, shardOfField(field), depth, key, hasher);
}

function admitsTransaction(
  command: Command,
  format: number,
  placement: Placement | undefined,
  knownShards: number,
  { admits, locks, reservations, onThrottled, onTransaction }: Gates,
  position: number,
): boolean {
  if (commandFault(command, format) !== undefined) return false;
  const body = readTransactionCommand(command, placement?.shardCount ?? limits.shardCountMax, format);
  if (typeof body === 'string') return false;
  // A client may only release the locks of an attempt that it has given up.
  if (isRecoveryOp(body.op)) return body.op === Op.resolve && !body.commits;
  if (placement !== undefined && !isPlaced(body, placement.shardCount, placement.hasher)) return false;
  if (highestPeerShard(body) >= knownShards) return false;
  if (admits !== undefined && !partsOf(body).every((part) => admits(part.shard, partBytes(part))))
    return false;
  if ((body.op === Op.prepare || body.op === Op.reserve) && locks?.admitsLocks(body) === false) {
    onThrottled?.(position, FULL_RETRY_MS);
    return false;
  }
  // A reservation usually ends as soon as a lock.
  const onReserved = (): void => onThrottled?.(position, waitDelays.locked);
  if (reservations?.gate.admitsTransaction(body, reservations.now, onReserved) === false) return false;
  if (body.op === Op.prepare || body.op === Op.commit) onTransaction?.(body);
  return true;
}
