import { get } from '../calls/single-key.ts';
import { InvalidValueError } from '../errors.ts';
import { after, type Eventual } from '../json/codec.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { KeyRecord } from '../values.ts';
import { type Address, recordKey } from './address.ts';
import { DEFINITION } from './layout.ts';
import { definitionOf, type Model, recall, remember } from './model.ts';
import { jsonOf, parseRecord } from './stored-form.ts';
import { misread, misreadField } from './violations.ts';

/**
 * A default or a transformation can be added to a field that is already indexed. A query would then not find a record by the value
 * that a read returns. Such a record is invalid until it is written again.
 */

export interface ReadRecord<T> {
  /** Undefined unless a JSON object is stored. */
  readonly json: unknown;
  readonly parsed: { readonly value: T } | InvalidValueError;
}

export function readRecord<T>(
  model: Model<T>,
  address: Address,
  record: KeyRecord,
  options: CallOptions,
): Eventual<ReadRecord<T>> {
  return after(parseRecord(model, recordKey(address), record), (parsed): Eventual<ReadRecord<T>> => {
    if (parsed instanceof InvalidValueError) return { json: jsonOf(record), parsed };
    const json = parsed.flat ?? jsonOf(record);
    const { value } = parsed;
    const suspects = model.indexes.filter((index) => misreadField(index, json, value) !== undefined);
    if (suspects.length === 0) return { json, parsed };
    // The partition may lack the index, or have it with the same default.
    const errorUnder = (definition: KeyRecord | undefined): InvalidValueError | undefined =>
      (definition === undefined ? [] : definitionOf(model, definition).indexes)
        .filter(({ name, state }) => state === 'ready' && suspects.some((index) => index.name === name))
        .map((index) => misread(model, index, address, { json, value }))
        .find(Boolean);
    const key = address.prefix + DEFINITION;
    const known = recall(model.scope, key);
    if (known !== undefined && errorUnder(known) === undefined) return { json, parsed };
    return get(model.scope, key, options).then((definition) => {
      remember(model.scope, key, definition);
      return { json, parsed: errorUnder(definition) ?? parsed };
    });
  });
}
