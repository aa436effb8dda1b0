import { utf8Decode, utf8Encode } from '@flotilla/base';
import { type ClientFailure, ReadOperation, WriteOperation } from '@flotilla/client/core';
import { Flag, Op, type Result, Status } from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';
import type { Call, Outcome } from '../checkers/history.ts';

/** Adapts a history call to a client write, and its result to a history outcome. */

export class SimWrite extends WriteOperation {
  readonly #done: (outcome: Outcome) => void;

  constructor(
    key: string,
    call: Exclude<Call, { kind: 'get' }>,
    deadlineMs: number,
    done: (outcome: Outcome) => void,
  ) {
    super();
    this.#done = done;
    this.key = utf8Encode(key);
    this.deadlineMs = deadlineMs;
    this.op = Op[call.kind];
    if (call.kind === 'put' || call.kind === 'append') this.value = utf8Encode(call.value);
    if (call.kind === 'increment') this.value = utf8Encode(String(call.delta));
    const { condition } = call;
    if (condition?.kind === 'absent') this.flags |= Flag.ifAbsent;
    if (condition?.kind === 'present') this.flags |= Flag.ifPresent;
    if (condition?.kind === 'version') {
      this.flags |= Flag.ifVersion;
      this.version = condition.version;
    }
    if (condition?.kind === 'value') {
      this.flags |= Flag.ifValue;
      this.expected = utf8Encode(condition.value);
    }
  }

  expireAfter(ttlMs: number): void {
    this.flags |= Flag.ttl;
    this.ttl = ttlMs;
  }

  settled(): void {
    this.#done(this.failure === undefined ? writeOutcome(this.result) : failureOutcome(this.failure));
  }
}

/** Writes a record with a TTL. It is not part of the history. */
export class ExpiringWrite extends WriteOperation {
  readonly #done: (isWritten: boolean) => void;

  constructor(
    key: string,
    value: string,
    ttlMs: number,
    deadlineMs: number,
    done: (isWritten: boolean) => void,
  ) {
    super();
    this.#done = done;
    this.key = utf8Encode(key);
    this.value = utf8Encode(value);
    this.flags = Flag.ttl;
    this.ttl = ttlMs;
    this.deadlineMs = deadlineMs;
  }

  settled(): void {
    this.#done(this.failure === undefined);
  }
}

export class SimRead extends ReadOperation {
  readonly #done: (outcome: Outcome) => void;

  constructor(key: string, deadlineMs: number, done: (outcome: Outcome) => void) {
    super();
    this.#done = done;
    this.key = utf8Encode(key);
    this.deadlineMs = deadlineMs;
  }

  settled(): void {
    this.#done(this.failure === undefined ? readOutcome(this.result) : { kind: 'not-applied' });
  }
}

/**
 * Failures expected from an unhealthy cluster. No session is old enough to expire, but its row may be evicted.
 * Any other indicates a bug: for example, a pending write is never below its session's floor.
 */
const expected: ReadonlySet<string> = new Set([
  'deadline',
  'unavailable',
  'overloaded',
  'aborted',
  'closed',
  'session-expired',
]);

export function failureOutcome(failure: ClientFailure): Outcome {
  if (!expected.has(failure.code)) {
    throw new CheckFailure('client', `an operation ended with ${failure.code}: ${failure.message}`);
  }
  return { kind: failure.outcome };
}

function writeOutcome(result: Result | undefined): Outcome {
  if (result?.status === Status.conflict) return { kind: 'conflict', version: result.version };
  if (result?.status !== Status.ok) return failUnexpected('write', result);
  if (result.value.length === 0) return { kind: 'ok', version: result.version };
  return { kind: 'ok', version: result.version, value: utf8Decode(result.value) };
}

function readOutcome(result: Result | undefined): Outcome {
  if (result?.status === Status.absent) return { kind: 'absent' };
  if (result?.status !== Status.record) return failUnexpected('read', result);
  return { kind: 'found', value: utf8Decode(result.value), version: result.version };
}

function failUnexpected(what: string, result: Result | undefined): never {
  throw new CheckFailure(
    'client',
    `a workload ${what} returned the unexpected result ${JSON.stringify(result)}`,
  );
}
