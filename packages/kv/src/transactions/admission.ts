import { binaryText } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  type BatchHead,
  CheckKind,
  type Command,
  Op,
  type Part,
  partsOf,
  shardOfField,
  type TransactionCommand,
} from '@flotilla/wire';
import { isInExtent } from '@flotilla/wire/internal/shard-map';
import { ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { checkSpans, keySpan, rangeSpan, type Span, writeSpans } from './spans.ts';
import type { TransactionTable } from './transaction-table.ts';

/** The keys that a plain command writes. */
export function commandSpan({ op, key, value }: Command): Span {
  return op === Op.deleteRange ? rangeSpan(key, value) : keySpan(key);
}

/** Whether every key belongs to the shard of its part. `shardCount` is that of depth 0. */
export function isPlaced(command: TransactionCommand, shardCount: number, hasher: Hasher): boolean {
  return partsOf(command).every((part) =>
    everyKey(part, (key) => isInExtent(shardCount, part.shard, part.depth ?? 0, key, hasher)),
  );
}

/** Like `isPlaced`, by the stored extents. It skips a part of another depth or group, which cannot execute. */
export function isWithinExtents(command: TransactionCommand, shards: ShardTable, hasher: Hasher): boolean {
  return partsOf(command).every((part) => {
    const shard = shards.get(part.shard);
    return shard?.depth !== (part.depth ?? 0) || everyKey(part, (key) => !shard.excludes(key, hasher));
  });
}

function everyKey({ checks, writes }: Part, belongs: (key: Uint8Array) => boolean): boolean {
  return (
    writes.every(({ key }) => belongs(key)) &&
    checks.every(({ kind, key }) => kind === CheckKind.range || belongs(key))
  );
}

/** Decides on the leader which proposals must wait for a starved operation. Times are log times. */
export class ReservationGate {
  readonly #shards: ShardTable;
  readonly #table: TransactionTable;

  constructor(shards: ShardTable, table: TransactionTable) {
    this.#shards = shards;
    this.#table = table;
  }

  admitsWrite(command: Command, { session, floor }: BatchHead, now: () => number): boolean {
    const reservations = this.#shards.get(shardOfField(command.shard))?.transactions?.reservations;
    if (reservations?.hasReads !== true) return true;
    const id = `${floor + command.seqOffset}/${binaryText(session)}`;
    return !reservations.delaysWrites(id, [commandSpan(command)], Number.POSITIVE_INFINITY, now());
  }

  /**
   * Whether the leader may propose a transaction command. It also notes a reservation, and ends one whose
   * transaction now commits. It calls `onReserved` if the reason for a refusal is a reservation.
   */
  admitsTransaction(command: TransactionCommand, now: () => number, onReserved: () => void): boolean {
    if (command.op === Op.reserve) {
      const shard = this.#shards.get(command.part.shard);
      if (shard?.state !== ShardState.serving) return true;
      this.#table.of(shard).reservations.reserve(command.priority, checkSpans(command.part), now());
      return true;
    }
    if (command.op !== Op.prepare && command.op !== Op.commit) return true;
    const contended = partsOf(command).flatMap((part) => {
      const table = this.#shards.get(part.shard)?.transactions;
      return table !== undefined && !table.reservations.isEmpty ? [{ part, table }] : [];
    });
    for (const { part, table } of contended) {
      const writes = writeSpans(part);
      if (table.reservations.delaysWrites(String(command.priority), writes, command.priority, now())) {
        // The holder of the reservation must not wait for this attempt in turn.
        for (const each of contended) each.table.reservations.endWait(command.attempt);
        onReserved();
        return false;
      }
      if (command.op !== Op.prepare) continue;
      const checks = checkSpans(part);
      if (table.delaysPrepare(checks, writes, command.priority, now())) return false;
      if (table.reservations.delaysLocks(command, checks, writes, now())) return false;
    }
    for (const { table } of contended) table.reservations.release(command.priority);
    return true;
  }
}
