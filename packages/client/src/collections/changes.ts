import { quote } from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';
import { orThrow } from '../json/codec.ts';
import { detached } from '../json/origin.ts';
import { type Fields, isPlain } from '../json/tree.ts';
import { typeName } from '../options/check.ts';
import { type Address, addressOf, addressOfKey, entryOf, keyFields, recordKey } from './address.ts';
import type { Model } from './model.ts';
import { type Draft, draftOfText, encode, normalize, parseRecord } from './stored-form.ts';
import { duplicateKey } from './violations.ts';
import { find, type Writer, writeRecord } from './write-record.ts';

/** The four writes of a collection. Each copies and checks its arguments at once, and can then run in any transaction. */

export interface Change<R> {
  readonly address: Address;
  /** The keys within the partition that it will probably read, besides the definition and the record. */
  readonly entries: readonly string[];
  run(writer: Writer): Promise<R>;
}

function declaredFields(model: Model): string[] {
  return [...keyFields(model), ...model.indexes.flatMap(({ fields }) => fields)];
}

async function newRecord<T>(
  model: Model<T>,
  value: unknown,
): Promise<Omit<Change<T>, 'run'> & { draft: Draft<T> }> {
  const given = await draftOfText(model, model.name, await encode(model, model.name, value));
  const draft = await normalize(model, model.name, given, declaredFields(model));
  const address = addressOf(model, draft.json);
  if (recordKey(addressOf(model, draft.value as Fields)) !== recordKey(address))
    throw model.codec.refusal(model.name, 'the schema returns other key fields than it stores');
  const entries = model.indexes.flatMap(
    (index) => (index.unique && entryOf(model, index, address, draft.json)) || [],
  );
  return { address, entries, draft };
}

/** Returns the draft of a text that replaces the record at an address. Throws if it belongs to another. */
export async function replacement<T>(model: Model<T>, address: Address, text: string): Promise<Draft<T>> {
  const key = recordKey(address);
  const draft = await normalize(model, key, await draftOfText(model, key, text), declaredFields(model));
  if (recordKey(addressOf(model, draft.json)) === key) return draft;
  throw new InvalidArgumentError(
    `the fields that identify ${quote(key)} cannot change: delete the record and insert another, in one transaction`,
  );
}

export async function insert<T>(model: Model<T>, value: unknown): Promise<Change<T>> {
  const { address, entries, draft } = await newRecord(model, value);
  const run = async (writer: Writer): Promise<T> => {
    const found = await find(writer, model, address);
    if (found.record !== undefined) throw duplicateKey(model, address, draft.json);
    return (await writeRecord(writer, model, address, found, draft)) as T;
  };
  return { address, entries, run };
}

export async function put<T>(model: Model<T>, given: unknown): Promise<Change<T>> {
  const value = detached(given);
  const { address, entries, draft } = await newRecord(model, given);
  const key = recordKey(address);
  const run = async (writer: Writer): Promise<T> => {
    const found = await find(writer, model, address);
    let next = draft;
    if (found.record !== undefined) {
      const { origin } = orThrow(await parseRecord(model, key, found.record));
      next = await replacement(model, address, await encode(model, key, value, origin()));
    }
    return (await writeRecord(writer, model, address, found, next)) as T;
  };
  return { address, entries, run };
}

/** An undefined field could mean "keep" or "delete". */
function patchOf(given: unknown): (value: unknown) => unknown {
  if (!isPlain(given))
    throw new InvalidArgumentError(`update needs the changed fields or a function, not ${typeName(given)}`);
  const unset = Object.keys(given).find((name) => given[name] === undefined);
  if (unset !== undefined)
    throw new InvalidArgumentError(
      `the field ${quote(unset)} is undefined: omit it to keep its value, or delete it with update(key, (record) => ({ ...record, ${unset}: undefined }))`,
    );
  const patch = Object.fromEntries(Object.entries(detached(given) as Fields));
  return (value) => ({ ...(value as Fields), ...patch });
}

/** Calls a function of the application. An asynchronous one could wait for a later write of the same transaction. */
export function changedBy(change: (value: never) => unknown, value: unknown, call: string): unknown {
  const result = change(value as never);
  if (typeName(result) === 'an object' && !(result instanceof Promise)) return result;
  if (result instanceof Promise) result.catch(() => {});
  const type = result instanceof Promise ? 'a promise' : typeName(result);
  throw new InvalidArgumentError(
    `the function of ${call} returned ${type}: return the new record synchronously`,
  );
}

export async function update<T>(
  model: Model<T>,
  given: unknown,
  change: unknown,
): Promise<Change<T | undefined>> {
  const address = addressOfKey(model, given);
  const key = recordKey(address);
  const next = typeof change === 'function' ? (change as (value: unknown) => unknown) : patchOf(change);
  const run = async (writer: Writer): Promise<T | undefined> => {
    const found = await find(writer, model, address);
    if (found.record === undefined) return undefined;
    const { value, origin } = orThrow(await parseRecord(model, key, found.record));
    const text = await encode(model, key, changedBy(next, value, 'update'), origin());
    return await writeRecord(writer, model, address, found, await replacement(model, address, text));
  };
  return { address, entries: [], run };
}

export async function remove(model: Model, key: unknown): Promise<Change<boolean>> {
  const address = addressOfKey(model, key);
  const run = async (writer: Writer): Promise<boolean> => {
    const found = await find(writer, model, address);
    if (found.record !== undefined) await writeRecord(writer, model, address, found, undefined);
    return found.record !== undefined;
  };
  return { address, entries: [], run };
}
