import { InvalidValueError } from '../errors.ts';
import { after, type Eventual, orThrow, type Parsed } from '../json/codec.ts';
import { parseExactly, parseValue } from '../json/numbers.ts';
import type { Origin } from '../json/origin.ts';
import { copyOf, differences, type Fields, fieldOf, isPlain } from '../json/tree.ts';
import type { KeyRecord } from '../values.ts';
import { encodePart } from './key-parts.ts';
import type { Model } from './model.ts';

/**
 * Entries are computed from the stored JSON, but applications query by what their schema returns. A write therefore
 * stores the schema's defaults, and its output for the fields of keys and indexes.
 */

/** A valid record that is about to be written. */
export interface Draft<T> {
  readonly text: string;
  readonly json: Fields;
  /** What a read will return. */
  readonly value: T;
}

/** Returns undefined if another program has stored something other than a JSON object. */
export function jsonOf(record: KeyRecord | undefined): Fields | undefined {
  try {
    const json = record && parseValue(record.text());
    return isPlain(json) ? json : undefined;
  } catch {
    return undefined;
  }
}

/** Parses a stored record. `origin` returns what a write needs to replace it. */
export function parseRecord<T>(
  { codec }: Pick<Model<T>, 'codec'>,
  key: string,
  record: KeyRecord,
): Eventual<Parsed<T>> {
  return after(codec.parse(key, record.value, record.version), (parsed) => {
    if (parsed instanceof InvalidValueError)
      parsed.message = parsed.message.replace(
        /replace or delete it(?=[^:]*$)/,
        'delete it, convert it with migrate()',
      );
    return parsed;
  });
}

export async function draftOfText<T>({ codec }: Model<T>, key: string, text: string): Promise<Draft<T>> {
  const { value } = orThrow(await codec.parse(key, text, undefined));
  const json = parseValue(text);
  if (isPlain(json) && typeof value === 'object' && value !== null) return { text, json, value };
  throw codec.refusal(key, 'a record must be an object');
}

/** Returns the text of a value. The fields of `replaced` that its read did not return are kept. */
export async function encode(
  { codec }: Pick<Model, 'codec'>,
  key: string,
  value: unknown,
  replaced?: Origin,
): Promise<string> {
  const { text, validation } = codec.encode(key, value, replaced && { ...replaced, read: replaced.seen });
  await validation;
  return text;
}

/** Returns the draft with the schema's output in these fields, unless a read would then return anything else for them. */
async function withOutput<T>(
  model: Model<T>,
  key: string,
  draft: Draft<T>,
  fields: readonly string[],
): Promise<Draft<T> | undefined> {
  const output = fields.map((field) => [field, copyOf(fieldOf(draft.value, field))] as const);
  try {
    const text = JSON.stringify({ ...(parseExactly(draft.text) as Fields), ...Object.fromEntries(output) });
    const next = await draftOfText(model, key, text);
    const isStable = output.every(
      ([field, value]) => differences(value, fieldOf(next.value, field)).size === 0,
    );
    return isStable ? next : undefined;
  } catch {
    // The output is not JSON, or is not a valid input.
    return undefined;
  }
}

/** Stores the defaults, and the schema's output for the `indexed` fields. */
export async function normalize<T>(
  model: Model<T>,
  key: string,
  draft: Draft<T>,
  indexed: readonly string[],
): Promise<Draft<T>> {
  const { json, value } = draft;
  const fields = Object.keys(value as object).filter((field) => {
    const output = fieldOf(value, field);
    if (output === undefined || output === fieldOf(json, field)) return false;
    if (!Object.hasOwn(json, field)) return true;
    return indexed.includes(field) && encodePart(json[field]) !== encodePart(output);
  });
  if (fields.length === 0) return draft;
  const all = await withOutput(model, key, draft, fields);
  if (all !== undefined) return all;
  let best = draft;
  for (const field of fields) best = (await withOutput(model, key, best, [field])) ?? best;
  return best;
}
