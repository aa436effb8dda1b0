import { Buffer } from 'node:buffer';
import { quote } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { InvalidArgumentError } from '../errors.ts';
import { type Fields, fieldOf } from '../json/tree.ts';
import { typeName } from '../options/check.ts';
import { decodeParts, encodePart, escapeTag, NULL_PART, numberText, unescapeTag } from './key-parts.ts';
import { entriesOf, type Index, partitionPrefix, RECORDS, TAGGED } from './layout.ts';
import type { Model } from './model.ts';

/** Computes the keys of a record and of its entries. */

export interface Address {
  /** The prefix of the partition. */
  readonly prefix: string;
  /** The parts of the record's key fields. It is the value of each of its entries. */
  readonly id: string;
}

export function recordKey({ prefix, id }: Address): string {
  return prefix + RECORDS + id;
}

export function keyFields({ partition, key }: Model): readonly string[] {
  return partition === undefined ? key : [partition, ...key];
}

function badKey(model: Model, field: string, value: unknown, text: string): InvalidArgumentError {
  const given = value === '' ? 'empty' : typeof value === 'number' ? String(value) : typeName(value);
  return new InvalidArgumentError(
    `the field ${quote(field)} identifies a record of ${quote(model.name)}, but is ${given}: give a number or ${text}`,
  );
}

/** The tag is the value itself, so that the application's other keys can share the shard. */
export function prefixOf(model: Model, fields: Fields): string {
  if (model.partition === undefined) return partitionPrefix(model.name, undefined);
  const value = fieldOf(fields, model.partition);
  const text = typeof value === 'string' && value.isWellFormed() ? value : numberText(value);
  if (!text) throw badKey(model, model.partition, value, 'text that is not empty');
  return partitionPrefix(model.name, escapeTag(text));
}

/** Reads the key fields of a record. */
export function addressOf(model: Model, record: Fields): Address {
  let id = '';
  for (const field of model.key) {
    const value = fieldOf(record, field);
    const part = typeof value === 'string' || numberText(value) ? encodePart(value) : undefined;
    if (part === undefined) throw badKey(model, field, value, 'well-formed text');
    id += part;
  }
  return { prefix: prefixOf(model, record), id };
}

/** Throws for any other field, which the caller could take for a condition. */
export function checkFields(model: Model, given: unknown, allowed: readonly string[], what: string): Fields {
  const isObject = typeName(given) === 'an object';
  const other = isObject ? Object.keys(given as object).find((name) => !allowed.includes(name)) : undefined;
  if (isObject && other === undefined) return given as Fields;
  const problem =
    other === undefined ? `is an object, not ${typeName(given)}` : `has no field ${quote(other)}`;
  throw new InvalidArgumentError(`${what} of ${quote(model.name)} ${problem}: use { ${allowed.join(', ')} }`);
}

/** Reads the key that a caller has given. */
export function addressOfKey(model: Model, key: unknown): Address {
  return addressOf(model, checkFields(model, key, keyFields(model), 'a key'));
}

/** Returns the key fields of an address. Without `partition`, the value of that field is text. */
export function keyAt(model: Model, { prefix, id }: Address, partition?: unknown): Record<string, unknown> {
  const values = decodeParts(id);
  if (model.partition !== undefined)
    values.unshift(partition ?? unescapeTag(prefix.slice(TAGGED.length, prefix.indexOf('}'))));
  return Object.fromEntries(keyFields(model).map((field, at) => [field, values[at]]));
}

/** Returns the part that a field of the stored JSON has in an index. */
export function partIn({ defaults }: Index, json: unknown, field: string): string | undefined {
  const value = fieldOf(json, field);
  return encodePart(value === undefined ? fieldOf(defaults, field) : value);
}

/**
 * Returns the key of a record's entry within its partition, or undefined if the record cannot have one. In a unique index it
 * lacks the record's key, so that two equal records collide. Nulls do not collide, as in SQL.
 */
export function entryOf(
  model: Model,
  index: Index,
  { prefix, id }: Address,
  json: unknown,
): string | undefined {
  let key = entriesOf(index.name);
  let isUnique = index.unique;
  for (const field of index.fields) {
    const part = partIn(index, json, field);
    if (part === undefined) return undefined;
    isUnique &&= part !== NULL_PART;
    key += part;
  }
  if (!isUnique) key += id;
  return fitsInKey(model, prefix + key) ? key : undefined;
}

export function fitsInKey({ scope }: Model, key: string): boolean {
  const room = limits.keyBytes - scope.keys.prefixBytes;
  // A code unit has at most three bytes.
  return 3 * key.length <= room || Buffer.byteLength(key) <= room;
}
