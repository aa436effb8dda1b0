import { quote } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { DuplicateError, IndexNotReadyError, InvalidValueError } from '../errors.ts';
import { fieldOf } from '../json/tree.ts';
import { type Address, keyAt, partIn, recordKey } from './address.ts';
import { encodePart } from './key-parts.ts';
import { type Index, PRIMARY } from './layout.ts';
import type { Model } from './model.ts';

/** The reasons why a record cannot enter an index. Writers and builds find the same ones. */

function describe(model: Model, address: Address): string {
  return quote(JSON.stringify(keyAt(model, address)));
}

function partitionValue({ partition }: Model, json: unknown): unknown {
  return partition === undefined ? undefined : fieldOf(json, partition);
}

export function duplicateKey(model: Model, address: Address, json: unknown): DuplicateError {
  const message = `${quote(model.name)} already has the record ${describe(model, address)}: use another key, or put() to replace it`;
  return new DuplicateError(message, PRIMARY, keyAt(model, address, partitionValue(model, json)));
}

/** `owner` is the ID of the record that has the entry. */
export function duplicateEntry(
  model: Model,
  index: Index,
  address: Address,
  json: unknown,
  owner: string,
): DuplicateError {
  const other = { prefix: address.prefix, id: owner };
  const message = `the records ${describe(model, other)} and ${describe(model, address)} of ${quote(model.name)} have the same ${index.fields.map((field) => quote(field)).join(' and ')}, which the unique index ${quote(index.name)} forbids: change one of them`;
  return new DuplicateError(message, index.name, keyAt(model, other, partitionValue(model, json)));
}

function refusal(
  model: Model,
  index: Index,
  address: Address,
  field: string | undefined,
  why: string,
): InvalidValueError {
  const subject = field === undefined ? 'its indexed fields' : `its field ${quote(field)}`;
  const message = `the record ${describe(model, address)} of ${quote(model.name)} cannot be in the index ${quote(index.name)}, because ${subject} ${why}`;
  return new InvalidValueError(message, recordKey(address), undefined, [
    { path: field === undefined ? [] : [field], message },
  ]);
}

/** Explains why `entryOf` has returned undefined. */
export function notIndexable(model: Model, index: Index, address: Address, json: unknown): InvalidValueError {
  const field = index.fields.find((name) => partIn(index, json, name) === undefined);
  const why =
    field === undefined
      ? `make a key of more than ${limits.keyBytes} bytes: shorten them, or index a hash of them`
      : 'is not well-formed text, a number, a boolean or null: change its value';
  return refusal(model, index, address, field, why);
}

/** Finds a field by whose value, as the schema returns it, a query would not find the record. */
export function misreadField(index: Index, json: unknown, value: unknown): string | undefined {
  return index.fields.find((name) => {
    const output = fieldOf(value, name);
    return (
      output !== undefined &&
      output !== fieldOf(json, name) &&
      partIn(index, json, name) !== encodePart(output)
    );
  });
}

export function misread(
  model: Model,
  index: Index,
  address: Address,
  { json, value }: { readonly json: unknown; readonly value: unknown },
): InvalidValueError | undefined {
  const isDeclared =
    model.codec.schema !== undefined && model.indexes.some(({ name }) => name === index.name);
  const isAbsent = (name: string): boolean =>
    fieldOf(json, name) === undefined && fieldOf(value, name) === undefined;
  const defaulted =
    isDeclared && value !== undefined ? Object.keys(index.defaults ?? {}).find(isAbsent) : undefined;
  if (defaulted !== undefined)
    return refusal(
      model,
      index,
      address,
      defaulted,
      'has a default in that index, but none in the schema: give the index another name',
    );
  const field = misreadField(index, json, value);
  const why =
    'is stored as another value than the schema returns: store that value with migrate(NEW_NAME, (record) => record), or remove the default or the transformation';
  return field === undefined ? undefined : refusal(model, index, address, field, why);
}

export function notReady(model: Model, index: string, prefix: string): IndexNotReadyError {
  return new IndexNotReadyError(
    `the index ${quote(index)} is not ready in ${quote(model.scope.keys.describe(prefix))}: call buildIndexes(), and wait for it`,
    { details: { index } },
  );
}

export function incomplete(model: Model, prefix: string): IndexNotReadyError {
  return new IndexNotReadyError(
    `${quote(model.scope.keys.describe(prefix))} has keys but no definition, as during a load, restore or range delete: finish that, or run \`flotilla collection repair ${model.name}\` to keep the records`,
  );
}
