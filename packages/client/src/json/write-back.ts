import { Op } from '@flotilla/wire';
import { getMany } from '../calls/many-keys.ts';
import type { Scope } from '../calls/scope.ts';
import { get, write } from '../calls/single-key.ts';
import { ConflictError } from '../errors.ts';
import { type CallOptions, limitsOf, type WriteResult } from '../promise-operations.ts';
import { type Bytes, keyOf, textOf, wholeNumber } from '../values.ts';
import type { JsonCodec } from './codec.ts';
import { detached, type Origin, wasRead } from './origin.ts';
import type { JsonWriteOptions } from './types.ts';

/** The writes outside a transaction that read the value that they replace, to keep its unknown and unchanged fields. */

async function textFor(
  codec: JsonCodec<unknown>,
  key: Bytes,
  value: unknown,
  replaced?: Origin,
): Promise<string> {
  const { text, validation } = codec.encode(key, value, replaced);
  await validation;
  return text;
}

export async function writeBack(
  scope: Scope,
  codec: JsonCodec<unknown>,
  key: Bytes,
  given: unknown,
  options: JsonWriteOptions,
): Promise<WriteResult> {
  const value = detached(given);
  const record = await get(scope, key, limitsOf(options));
  const version = record?.version ?? 0;
  if (options.ifVersion !== undefined && options.ifVersion !== version)
    throw new ConflictError(textOf(keyOf(key)), wholeNumber(options.ifVersion, 'ifVersion', 0), version);
  const text = await textFor(codec, key, value, await codec.originOf(record));
  return await write(scope, Op.put, key, text, options);
}

/** Returns the texts for `putMany`. It reads only the keys of values that have a mark. */
export function encodeAll(
  scope: Scope,
  codec: JsonCodec<unknown>,
  pairs: readonly (readonly [Bytes, unknown])[],
  limits: CallOptions,
): Promise<[Bytes, string][]> {
  const read = pairs.filter(([, value]) => wasRead(value));
  const places = new Map(read.map((pair, at) => [pair, at]));
  const records =
    read.length === 0
      ? []
      : getMany(
          scope,
          read.map(([key]) => key),
          limits,
        );
  const encode = async (pair: readonly [Bytes, unknown]): Promise<[Bytes, string]> => {
    const [key, given] = pair;
    const at = places.get(pair);
    if (at === undefined) return [key, await textFor(codec, key, given)];
    const value = detached(given);
    return [key, await textFor(codec, key, value, await codec.originOf((await records)[at]))];
  };
  // `map` would take one of the ten frames of a stack, which must reach the application.
  const texts: Promise<[Bytes, string]>[] = [];
  for (const pair of pairs) texts.push(encode(pair));
  return Promise.all(texts);
}
