import { binaryText, EMPTY_BYTES } from '@flotilla/base';
import { Op, ReadKind, ReadLevel, Status } from '@flotilla/wire';
import { AtomicGetMany, type BulkWrite, GetMany, WriteMany } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from '../options/check.ts';
import { callOptions, PREVIEWS, readRules } from '../options/rules.ts';
import { CONDITIONS, TTL_ADVICE } from '../options/write.ts';
import {
  type CallOptions,
  coldRecordOf,
  levelOf,
  type ReadOptions,
  recordOf,
  runToEnd,
  timeoutOf,
} from '../promise-operations.ts';
import { type Bytes, type ColdRecord, type KeyRecord, valueBytes, wholeNumber } from '../values.ts';
import type { ReadScope, Scope } from './scope.ts';

/** Calls that take a list of keys. They validate the whole list before they send anything. */

/**
 * The records for `putMany`: pairs of key and value, such as a `Map`, or an object whose property names are the keys.
 */
export type Entries = Iterable<readonly [Bytes, Bytes]> | Readonly<Record<string, Bytes>>;

/** The options of `putMany`. */
export interface PutManyOptions extends CallOptions {
  /** The time to live of every record, in ms. */
  readonly ttl?: number;
}

const bulkAdvice = {
  'write each key with put() or delete()': `${CONDITIONS} keepTtl previous nx xx ${PREVIEWS}`,
};

const putManyRules: OptionRules<PutManyOptions> = {
  options: { ttl: 'value', ...callOptions },
  advice: adviceByName({
    ...bulkAdvice,
    ...TTL_ADVICE,
  }),
  suggest: () => 'use putMany([[key, value], ...], { ttl })',
};

const deleteManyRules: OptionRules<CallOptions> = {
  options: callOptions,
  advice: adviceByName(bulkAdvice),
  suggest: () => 'pass the keys as one array',
};

function isIterable(given: unknown): boolean {
  return Array.isArray(given) || (typeName(given) === 'an object' && Symbol.iterator in (given as object));
}

/**
 * Returns the keys as an array, and rejects a string. A string is iterable too, but its characters are not the keys
 * that the caller meant.
 */
export function listOf(call: string, keys: Iterable<Bytes>): Bytes[] {
  if (isIterable(keys)) return [...keys];
  throw new InvalidArgumentError(
    `${call} needs an array of keys, not ${typeName(keys)}: use ${call}([key, ...])`,
  );
}

export function pairsOf<V>(
  entries: Iterable<readonly [Bytes, V]> | Readonly<Record<string, V>>,
): (readonly [Bytes, V])[] {
  const isRecord =
    typeName(entries) === 'an object' && [Object.prototype, null].includes(Object.getPrototypeOf(entries));
  const pairs: unknown[] | undefined = isIterable(entries)
    ? [...(entries as Iterable<unknown>)]
    : isRecord
      ? Object.entries(entries)
      : undefined;
  if (pairs?.every((pair) => Array.isArray(pair) && pair.length === 2) === true) return pairs as [Bytes, V][];
  throw new InvalidArgumentError(
    'putMany needs pairs, a Map or a plain object: use putMany([[key, value], ...])',
  );
}

export function getMany(
  scope: ReadScope,
  given: Iterable<Bytes>,
  options: ReadOptions,
): Promise<(KeyRecord | undefined)[]> {
  return readKeys('getMany', scope, given, options, ReadKind.get) as Promise<(KeyRecord | undefined)[]>;
}

export function peekMany(
  scope: ReadScope,
  given: Iterable<Bytes>,
  options: ReadOptions,
): Promise<(KeyRecord | ColdRecord | undefined)[]> {
  return readKeys('peekMany', scope, given, options, ReadKind.peek);
}

async function readKeys(
  call: string,
  { core, keys, validator }: ReadScope,
  given: Iterable<Bytes>,
  options: ReadOptions,
  kind: ReadKind,
): Promise<(KeyRecord | ColdRecord | undefined)[]> {
  const names = listOf(call, given);
  checkOptions('a read', options, readRules);
  const stored = names.map((name) => keys.stored(name));
  const timeoutMs = timeoutOf(options);
  const choice = levelOf(options);
  const { results } = await runToEnd(options.signal, (done) => {
    if (validator !== undefined && choice.level === ReadLevel.linearizable)
      return new AtomicGetMany(validator, stored, timeoutMs, done, kind);
    const all = new GetMany(core, stored, choice, core.deadlineMs(timeoutMs), done, kind);
    all.waitsForTransfers = timeoutMs === undefined;
    return all;
  });
  return results.map((result, at) => {
    if (result?.status !== Status.record && result?.status !== Status.coldRecord) return undefined;
    const key = keys.visible(stored[at] as Uint8Array);
    const name = names[at];
    const text = typeof name === 'string' ? name : undefined;
    return result.status === Status.record ? recordOf(key, text, result) : coldRecordOf(key, text, result);
  });
}

export async function putMany(scope: Scope, entries: Entries, options: PutManyOptions): Promise<void> {
  const pairs = pairsOf(entries);
  checkOptions('putMany', options, putManyRules);
  const ttl = options.ttl === undefined ? 0 : wholeNumber(options.ttl, 'ttl', 1);
  const writes = pairs.map(([key, value]) => ({
    op: Op.put,
    key: scope.keys.stored(key),
    value: valueBytes(value),
    ttl,
  }));
  await writeMany(scope, writes, options);
}

/** Returns the number of keys that existed. */
export async function deleteMany(
  scope: Scope,
  given: Iterable<Bytes>,
  options: CallOptions,
): Promise<number> {
  const names = listOf('deleteMany', given);
  checkOptions('deleteMany', options, deleteManyRules);
  const writes = names.map((key) => ({
    op: Op.delete,
    key: scope.keys.stored(key),
    value: EMPTY_BYTES,
    ttl: 0,
  }));
  return (await writeMany(scope, writes, options)).changed;
}

/** Sends only the last write of each key, because retries can reorder writes. */
function writeMany({ core }: Scope, writes: readonly BulkWrite[], options: CallOptions): Promise<WriteMany> {
  const byKey = new Map<string, BulkWrite>();
  for (const write of writes) byKey.set(binaryText(write.key), write);
  const last = byKey.size === writes.length ? writes : [...byKey.values()];
  return runToEnd(options.signal, (done) => new WriteMany(core, last, timeoutOf(options), done));
}
