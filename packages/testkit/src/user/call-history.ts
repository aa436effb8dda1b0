import { Buffer } from 'node:buffer';
import { UsageError } from '@flotilla/base';
import { type ReadOperation, WriteOperation } from '@flotilla/client/core';
import {
  decodeTransactionCommand,
  Flag,
  isTransactionOp,
  Op,
  partsOf,
  ReadKind,
  ReadLevel,
  Status,
} from '@flotilla/wire';
import type { Call, Condition, Outcome } from '../checkers/history.ts';
import { checkLinearizability } from '../checkers/linearizability.ts';
import { Recorder } from '../workload/recorder.ts';
import type { EventLog } from '../world/event-log.ts';

/**
 * Records the calls of user programs for the event log and the final linearizability check. Keys that the
 * register model cannot represent are excluded: those with a TTL, in a deleted range, or written by a
 * transaction or with multiple conditions.
 */

/** A history is held in memory, and searched as a whole. */
const CALLS_MAX = 200_000;

const conditionFlags = Flag.ifAbsent | Flag.ifPresent | Flag.ifVersion | Flag.ifValue;

/** Maps each byte to one character, which preserves equality and concatenation and keeps ASCII readable. */
function toLatin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}

export class CallHistory {
  readonly #recorder: Recorder;
  readonly #excluded = new Set<string>();
  /** Deleted ranges, keyed by `from\nto` because many commands carry the same range. */
  readonly #deleted = new Map<string, { readonly from: string; readonly to: string }>();
  #calls = 0;

  constructor(events: EventLog, nowMs: () => number) {
    this.#recorder = new Recorder(events, nowMs);
  }

  /** Records the invocation, and later the outcome before the caller sees it. */
  watch(client: string, operation: WriteOperation | ReadOperation): void {
    const call = operation instanceof WriteOperation ? this.#writeCall(operation) : readCall(operation);
    if (call === undefined || ++this.#calls > CALLS_MAX) return;
    const open = this.#recorder.invoke(client, toLatin1(operation.key), call);
    const settled = operation.settled.bind(operation);
    operation.settled = () => {
      this.#recorder.respond(open, outcomeOf(operation));
      settled();
    };
  }

  /** Throws `CheckFailure` unless the history is linearizable. */
  check(): void {
    if (this.#calls > CALLS_MAX) {
      throw new UsageError(
        `${this.#calls} calls exceed the history limit of ${CALLS_MAX}: ` +
          'shorten the run, or disable recording with record: false',
      );
    }
    const ranges = [...this.#deleted.values()];
    const isDeleted = (key: string): boolean =>
      ranges.some(({ from, to }) => key >= from && (to === '' || key < to));
    const operations = this.#recorder
      .history()
      .filter(({ key }) => !this.#excluded.has(key) && !isDeleted(key))
      .sort((left, right) => left.invokedAt - right.invokedAt);
    checkLinearizability(operations, [], { uniqueValues: false });
  }

  #writeCall(write: WriteOperation): Call | undefined {
    const key = toLatin1(write.key);
    if (isTransactionOp(write.op)) {
      const parts = partsOf(decodeTransactionCommand(write.op, write.value));
      for (const written of parts.flatMap(({ writes }) => writes)) this.#excluded.add(toLatin1(written.key));
      return undefined;
    }
    if (write.op === Op.deleteRange) {
      const to = toLatin1(write.value);
      this.#deleted.set(`${key}\n${to}`, { from: key, to });
      return undefined;
    }
    const call = callOf(write);
    if (call === undefined) this.#excluded.add(key);
    return call;
  }
}

/** Returns undefined for a write that the register model cannot represent. */
function callOf(write: WriteOperation): Call | undefined {
  const given = write.flags & conditionFlags;
  if ((write.flags & Flag.ttl) !== 0 || (given & (given - 1)) !== 0) return undefined;
  const condition = conditionOf(write, given);
  const more = condition === undefined ? {} : { condition };
  switch (write.op) {
    case Op.put:
      return { kind: 'put', value: toLatin1(write.value), ...more };
    case Op.append:
      return { kind: 'append', value: toLatin1(write.value), ...more };
    case Op.delete:
      return { kind: 'delete', ...more };
    case Op.increment: {
      const delta = Number(toLatin1(write.value));
      return Number.isSafeInteger(delta) ? { kind: 'increment', delta, ...more } : undefined;
    }
    default:
      return undefined;
  }
}

function conditionOf(write: WriteOperation, flag: number): Condition | undefined {
  switch (flag) {
    case Flag.ifAbsent:
      return { kind: 'absent' };
    case Flag.ifPresent:
      return { kind: 'present' };
    case Flag.ifVersion:
      return { kind: 'version', version: write.version };
    case Flag.ifValue:
      return { kind: 'value', value: toLatin1(write.expected) };
    default:
      return undefined;
  }
}

/** Returns the call to record for a read. Scan pages and stale reads are not recorded. */
function readCall(read: ReadOperation): Call | undefined {
  return read.kind === ReadKind.get && read.level !== ReadLevel.stale ? { kind: 'get' } : undefined;
}

function outcomeOf(operation: WriteOperation | ReadOperation): Outcome {
  const { result, failure } = operation;
  if (failure !== undefined) return { kind: failure.outcome };
  switch (result?.status) {
    case Status.ok: {
      const isNumber = operation instanceof WriteOperation && operation.op === Op.increment;
      return { kind: 'ok', version: result.version, ...(isNumber ? { value: toLatin1(result.value) } : {}) };
    }
    case Status.conflict:
      return { kind: 'conflict', version: result.version };
    case Status.absent:
      return { kind: 'absent' };
    case Status.record:
      return { kind: 'found', value: toLatin1(result.value), version: result.version };
    default:
      // Rejected without effect, such as an increment of a non-numeric value.
      return { kind: 'not-applied' };
  }
}
