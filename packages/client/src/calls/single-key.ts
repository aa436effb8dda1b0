import { Op, ReadKind } from '@flotilla/wire';
import type { ClientCore } from '../core/index.ts';
import { ConflictError, type Expectation } from '../errors.ts';
import { checkOptions } from '../options/check.ts';
import { readRules } from '../options/rules.ts';
import { boundedIncrementOf } from '../options/update.ts';
import {
  type AnyWriteOptions,
  applyWriteOptions,
  checkWriteOptions,
  type WriteOptions,
} from '../options/write.ts';
import {
  checkSignal,
  levelOf,
  PromisedGet,
  PromisedWrite,
  type ReadOptions,
  timeoutOf,
  type WriteResult,
  watchSignal,
} from '../promise-operations.ts';
import {
  type Bytes,
  bytesOf,
  type ColdRecord,
  type KeyRecord,
  textOf,
  valueBytes,
  wholeNumber,
} from '../values.ts';
import { tracked } from './pending.ts';
import type { Scope } from './scope.ts';
import { TimeLimit } from './time-limit.ts';

/** Calls that read or write one key. */

export function get(
  scope: Scope,
  key: Bytes,
  options: ReadOptions | undefined,
): Promise<KeyRecord | undefined> {
  return readKey(scope, key, options, ReadKind.get) as Promise<KeyRecord | undefined>;
}

export function peek(
  scope: Scope,
  key: Bytes,
  options: ReadOptions | undefined,
): Promise<KeyRecord | ColdRecord | undefined> {
  return readKey(scope, key, options, ReadKind.peek);
}

export async function exists(scope: Scope, key: Bytes, options: ReadOptions | undefined): Promise<boolean> {
  return (await valueSize(scope, key, options)) !== undefined;
}

export async function valueSize(
  scope: Scope,
  key: Bytes,
  options: ReadOptions | undefined,
): Promise<number | undefined> {
  const record = await readKey(scope, key, options, ReadKind.exists);
  return record?.value === undefined ? record?.size : record.value.length;
}

/** During a drain, an operation is a step of a call that is already awaited, or renews a lease. */
function send(core: ClientCore, operation: PromisedGet | PromisedWrite): void {
  operation.isAwaited = !core.work.isDraining;
  if (operation.isAwaited) core.work.begin();
  core.submit(operation);
}

function readKey(
  { core, keys, waitsForTransfers = false }: Scope,
  key: Bytes,
  options: ReadOptions | undefined,
  kind: ReadKind,
): Promise<KeyRecord | ColdRecord | undefined> {
  return new Promise((resolve) => {
    const read = new PromisedGet(core, keys, key);
    read.kind = kind;
    read.resolve = resolve;
    let timeoutMs: number | undefined;
    if (options !== undefined) {
      checkOptions('a read', options, readRules);
      checkSignal(options.signal);
      const { level, maxAgeMs } = levelOf(options);
      read.level = level;
      read.maxAgeMs = maxAgeMs;
      timeoutMs = timeoutOf(options);
      read.unwatch = watchSignal(options.signal, read);
    }
    read.deadlineMs = core.deadlineMs(timeoutMs);
    read.pausesTimeout = waitsForTransfers;
    send(core, read);
    core.sendEarly();
  });
}

type Operand = Bytes | number | bigint;

export function write<R extends WriteResult>(
  scope: Scope,
  op: Op,
  key: Bytes,
  value: Operand,
  options: AnyWriteOptions | undefined,
): Promise<R> {
  return options?.previous === true
    ? tracked(scope.core, exchange(scope, op, key, value, options))
    : submit(scope, op, key, value, options);
}

function submit<R>(
  { core, keys, waitsForTransfers = false }: Scope,
  op: Op,
  key: Bytes,
  value: Operand,
  options: AnyWriteOptions | undefined,
): Promise<R> {
  return new Promise((resolve) => {
    const operation = new PromisedWrite(core, keys, op, key);
    operation.resolve = resolve as (result: never) => void;
    operation.value =
      op === Op.increment
        ? boundedIncrementOf(value as number | bigint, options ?? {})
        : valueBytes(value as Bytes);
    const timeoutMs = options === undefined ? undefined : applyWriteOptions(operation, options);
    if (options?.signal !== undefined) operation.unwatch = watchSignal(options.signal, operation);
    operation.deadlineMs = core.deadlineMs(timeoutMs);
    operation.pausesTimeout = waitsForTransfers;
    send(core, operation);
  });
}

/**
 * Reads the record, then writes only if it is unchanged. The store cannot return the old value itself: it would
 * have to keep up to 1 MiB per write in the session row, to answer a retry.
 */
async function exchange<R extends WriteResult>(
  scope: Scope,
  op: Op,
  key: Bytes,
  value: Operand,
  options: AnyWriteOptions,
): Promise<R> {
  checkWriteOptions(options, op);
  const limit = new TimeLimit(
    scope.core,
    options,
    () =>
      'the deadline passed before the key stayed unchanged for a read and a write: nothing was applied; increase the timeout',
  );
  for (;;) {
    const previous = await get(scope, key, limit.next());
    const version = previous?.version ?? 0;
    if (options.ifVersion !== undefined && options.ifVersion !== version) {
      const name = previous?.key ?? textOf(bytesOf(key, 'a key'));
      throw new ConflictError(name, wholeNumber(options.ifVersion, 'ifVersion', 0), version);
    }
    try {
      const result = await submit<R>(scope, op, key, value, {
        ...options,
        ifVersion: version,
        ...limit.next(),
      });
      // A spread would read the `value` of an increment, which can throw.
      return Object.assign(result, { previous });
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      // At the version that was read, only a condition of the caller can have failed.
      if (error.actual === version)
        throw new ConflictError(error.key, failedCondition(options, version), version);
      limit.attemptFailed();
    }
  }
}

function failedCondition({ ifAbsent, ifPresent }: WriteOptions, version: number): Expectation {
  if (ifAbsent === true && version !== 0) return 0;
  return ifPresent === true && version === 0 ? 'present' : 'value';
}
