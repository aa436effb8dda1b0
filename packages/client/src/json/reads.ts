import { InvalidArgumentError, InvalidValueError } from '../errors.ts';
import { typeName } from '../options/check.ts';
import type { KeyRecord } from '../values.ts';
import { type JsonCodec, orThrow } from './codec.ts';
import type { JsonRecord } from './types.ts';

/** Decodes the results of untyped reads, for a view and for its snapshots. */

type OnInvalid = ((error: InvalidValueError) => void) | undefined;

/** Passes on options that are not an object, for the untyped call to reject. */
export function splitHandler<O extends { readonly onInvalid?: OnInvalid }>(
  options: O,
): [OnInvalid, Omit<O, 'onInvalid'>] {
  if (typeName(options) !== 'an object') return [undefined, options];
  const { onInvalid, ...rest } = options;
  if (onInvalid === undefined || typeof onInvalid === 'function') return [onInvalid, rest];
  throw new InvalidArgumentError(`onInvalid must be a function, not ${typeName(onInvalid)}`);
}

export async function typedRecord<T>(
  codec: JsonCodec<T>,
  record: KeyRecord | undefined,
): Promise<JsonRecord<T> | undefined> {
  return record && orThrow(await codec.decode(record));
}

export async function* typedScan<T, O extends { readonly onInvalid?: OnInvalid }>(
  codec: JsonCodec<T>,
  options: O,
  scan: (range: Omit<O, 'onInvalid'>) => AsyncIterable<KeyRecord>,
): AsyncGenerator<JsonRecord<T>, void, undefined> {
  const [onInvalid, range] = splitHandler(options);
  for await (const record of scan(range)) {
    const decoded = await codec.decode(record);
    if (decoded instanceof InvalidValueError && onInvalid !== undefined) onInvalid(decoded);
    else yield orThrow(decoded);
  }
}
