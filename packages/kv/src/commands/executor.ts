import { compareBytes, EMPTY_BYTES, putU32, unreachable } from '@flotilla/base';
import { type StateStore, scanPage } from '@flotilla/ports';
import {
  addDecimals,
  addWithin,
  type Command,
  Flag,
  isLockKey,
  KEEPS_LOCKS,
  limits,
  Op,
  Status,
  type TransactionCommand,
  WAITER_BYTES,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import type { LockTable } from '../locks/lock-table.ts';
import { setU16 } from '../records/fields.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { isExpired, recordExpiresAt } from '../records/record-format.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import { emptyOutcome, type Outcome } from './outcome.ts';

/** A command that goes through the session row of its batch. */
export type SessionCommand = Command & {
  readonly op: Exclude<
    Op,
    | TransactionCommand['op']
    | typeof Op.openFeed
    | typeof Op.renewFeed
    | typeof Op.restore
    | typeof Op.closeSession
  >;
};

const CONDITIONS = Flag.ifAbsent | Flag.ifPresent | Flag.ifVersion | Flag.ifValue;
const ZERO_TEXT = new Uint8Array([0x30]);

/** Returns the maximum number of keys that a range delete removes. */
export function rangeDeleteKeys({ flags, ttl }: Command): number {
  return (flags & Flag.ttl) === 0 ? limits.rangeDeleteKeys : Math.min(ttl, limits.rangeDeleteKeys);
}

/**
 * Executes a command that passed the ownership, limit and session checks. Every command increments the
 * shard's revision, even if only the session row changes: a move must also copy the result of a failed
 * condition, or the target would execute the retry.
 */
export class Executor {
  /** Result of the last command. */
  readonly outcome: Outcome = emptyOutcome();
  /** Stored bytes read and written since the caller last reset it. Identical on all replicas. */
  work = 0;
  readonly #store: StateStore;
  readonly #records: RecordTable;
  readonly #locks: LockTable;

  constructor(store: StateStore, records: RecordTable, locks: LockTable) {
    this.#store = store;
    this.#records = records;
    this.#locks = locks;
  }

  /** `format` is the entry's. */
  run(shard: Shard, command: SessionCommand, now: number, format: number): void {
    shard.advanceRevision();
    if (command.op === Op.deleteRange) {
      this.#deleteRange(shard, command, now);
      return;
    }
    const records = this.#records;
    records.find(shard, command.key, now);
    this.work += records.storedBytes + command.value.length;
    if ((command.flags & CONDITIONS) !== 0 && !this.#conditionsHold(command)) {
      this.#setOutcome(Status.conflict, records.version);
      return;
    }
    switch (command.op) {
      case Op.put: {
        const kept = (command.flags & Flag.keepTtl) === 0 ? 0 : records.expiresAt;
        this.#write(shard, command, now, kept, EMPTY_BYTES, command.value);
        return;
      }
      case Op.expire:
        if (records.version === 0) this.#setOutcome(Status.ok, 0);
        else this.#write(shard, command, now, 0, records.value(), EMPTY_BYTES);
        return;
      case Op.delete:
        this.#delete(shard);
        return;
      case Op.append:
        this.#append(shard, command, now);
        return;
      case Op.increment:
        this.#increment(shard, command, now, format);
        return;
      case Op.acquire:
        this.#acquire(shard, command, now);
        return;
      case Op.leaveQueue:
        if (this.#locks.wasHandedOver(shard, command, records.createVersion))
          this.#release(shard, command, now);
        else this.#locks.leave(shard, command);
        this.#setOutcome(Status.ok, 0);
        return;
      case Op.release:
        this.#release(shard, command, now);
        return;
      default:
        unreachable(command.op);
    }
  }

  #setOutcome(status: Outcome['status'], version: number, extra: Uint8Array = EMPTY_BYTES): void {
    this.outcome.status = status;
    this.outcome.version = version;
    this.outcome.extra = extra;
  }

  /** Evaluates all conditions against the current record. An expired record counts as absent. */
  #conditionsHold(command: Command): boolean {
    const { version } = this.#records;
    const { flags } = command;
    if ((flags & Flag.ifAbsent) !== 0 && version !== 0) return false;
    if ((flags & Flag.ifPresent) !== 0 && version === 0) return false;
    if ((flags & Flag.ifVersion) !== 0 && version !== command.version) return false;
    if ((flags & Flag.ifValue) === 0) return true;
    return this.#records.hasValue(command.expected);
  }

  /** Stores the new value of a record. `kept` is the expiry time to use if the command has no TTL. */
  #write(
    shard: Shard,
    command: Command,
    now: number,
    kept: number,
    head: Uint8Array,
    tail: Uint8Array,
    extra: Uint8Array = EMPTY_BYTES,
  ): void {
    const records = this.#records;
    const isKept =
      (command.flags & Flag.ttl) === 0 || ((command.flags & Flag.initialTtl) !== 0 && records.version !== 0);
    // Clamp an overflowing expiry time, because apply must not fail.
    const expiresAt = isKept ? kept : Math.min(now + command.ttl, Number.MAX_SAFE_INTEGER);
    records.write(expiresAt, head, tail);
    this.#setOutcome(Status.ok, shard.revision, extra);
  }

  /**
   * Deletes the found record. The result has version 0 if the key did not exist. An expired record is removed but
   * reported as absent.
   */
  #delete(shard: Shard): void {
    const existed = this.#records.version !== 0;
    this.#records.remove();
    this.#setOutcome(Status.ok, existed ? shard.revision : 0);
  }

  /** Creates the record if the key is absent and nobody waits ahead of the caller. */
  #acquire(shard: Shard, command: Command, now: number): void {
    const records = this.#records;
    if (this.#locks.wasHandedOver(shard, command, records.createVersion)) {
      // The waiter has missed the handover. A new record gives it a TTL that starts with this command.
      records.remove();
      shard.advanceRevision();
      records.find(shard, command.key, now);
    } else if (!this.#locks.admit(shard, command, records.version !== 0, now)) {
      this.#setOutcome(Status.conflict, shard.revision);
      return;
    }
    this.#write(shard, command, now, 0, EMPTY_BYTES, command.value.subarray(WAITER_BYTES));
    this.#locks.leave(shard, command);
  }

  #release(shard: Shard, { key }: Command, now: number): void {
    this.#delete(shard);
    this.#locks.handOver(shard, key, now, (expiresAt) => {
      shard.advanceRevision();
      this.#records.find(shard, key, now);
      this.#records.write(expiresAt, EMPTY_BYTES, EMPTY_BYTES);
      return shard.revision;
    });
  }

  #append(shard: Shard, command: Command, now: number): void {
    const records = this.#records;
    const old = records.value();
    if (old.length + command.value.length > limits.valueBytes) {
      this.#setOutcome(Status.tooLarge, 0);
      return;
    }
    this.#write(shard, command, now, records.expiresAt, old, command.value);
  }

  #increment(shard: Shard, command: Command, now: number, format: number): void {
    const records = this.#records;
    const add = (command.flags & Flag.bounds) === 0 ? addDecimals : addWithin;
    const current = records.version === 0 ? ZERO_TEXT : records.value();
    const sum = add(current, command.value);
    if (typeof sum === 'number') {
      const isReported = sum === Status.outOfRange && supports(format, 'incrementResults');
      this.#setOutcome(sum, 0, isReported ? new Uint8Array(current) : EMPTY_BYTES);
      return;
    }
    this.#write(shard, command, now, records.expiresAt, EMPTY_BYTES, sum, sum);
  }

  /**
   * Deletes keys in [key, value) up to the command's limit, or fewer if the records are large. Expired
   * and kept records count towards the limit, which bounds the scan, but not towards the reported count.
   */
  #deleteRange(shard: Shard, command: Command, now: number): void {
    const countMax = rangeDeleteKeys(command);
    const head = shard.recordHead;
    const from = keyUnder(head, command.key);
    const to = command.value.length === 0 ? kindPrefixEnd(head) : keyUnder(head, command.value);
    const names: Uint8Array[] = [];
    const keepsLocks = (command.flags & KEEPS_LOCKS) !== 0;
    let examined = 0;
    let live = 0;
    let next = EMPTY_BYTES;
    let bytes = 0;
    if (compareBytes(from, to) < 0) {
      const rest = scanPage(this.#store, from, to, (key, record) => {
        if (examined === countMax || bytes >= limits.removedBytes) return false;
        bytes += record.length;
        examined++;
        const name = key.slice(head.length);
        const expiresAt = recordExpiresAt(record);
        if (keepsLocks && isLockKey(name, expiresAt !== 0)) return true;
        names.push(name);
        if (!isExpired(expiresAt, now)) live++;
        return true;
      });
      if (rest !== undefined) next = rest.subarray(head.length);
      for (const name of names) {
        this.#records.find(shard, name, now);
        this.#records.remove();
      }
    }
    this.work += bytes;
    const extra = new Uint8Array(6 + next.length);
    putU32(extra, 0, live);
    setU16(extra, 4, next.length);
    extra.set(next, 6);
    this.#setOutcome(Status.rangeDeleted, shard.revision, extra);
  }
}
