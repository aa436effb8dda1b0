import { type Child, childrenOf, memberText } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import { limits } from '@flotilla/wire';
import { CommandFailure } from '../../framework/failure.ts';
import { bytesOfHex, bytesOfText, jsonField } from '../../framework/text/bytes.ts';
import type { DumpMarks } from './dump-marks.ts';
import {
  type FieldOptions,
  type Fields,
  fold,
  isObject,
  knownFields,
  missingField,
  refuseOtherFields,
  shown,
} from './fields.ts';
import { type Lifetime, lifetimeOf, settingOf, wholeLifetimeOf } from './lifetime.ts';

/** Converts between records and the fields of `load` and `dump`, whatever the file format. */

export interface LoadRecord extends Lifetime, DumpMarks {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly ifAbsent?: true | undefined;
  /** Why the record is counted and not stored. */
  readonly skipped?: 'locks' | 'queueRecords';
}

export function checkSizes(key: Uint8Array, value: Uint8Array): void {
  checkSize('key', key.length, limits.keyBytes);
  if (key.length === 0) throw new CommandFailure('the key is empty: a key has at least one byte');
  checkSize('value', value.length, limits.valueBytes);
}

function checkSize(what: string, bytes: number, max: number): void {
  if (bytes > max) throw new CommandFailure(`the ${what} has ${bytes} bytes: the limit is ${max}`);
}

/** Returns the value for a record whose source has none. `problem` starts the error if the user has not given one. */
export function defaultValueOf({ defaultValue }: FieldOptions, problem: string): string {
  if (defaultValue !== undefined) return defaultValue;
  throw new CommandFailure(
    `${problem}: name the value to store, like --default-value '' or --default-value null`,
  );
}

/** Returns the JSON text of a field. */
type SourceOf = (name: string) => string;

/** Returns the bytes of `keyHex` or `valueHex`. A table may have both columns, and fill one of them in each row. */
function hexBytesOf(fields: Fields, hexName: string, name: string): Uint8Array | undefined {
  const hex = fields[hexName];
  if (hex === undefined || hex === null) return undefined;
  if (typeof hex !== 'string') throw new CommandFailure(`"${hexName}" is not a string`);
  if (!Object.hasOwn(fields, name)) return bytesOfHex(hex, `"${hexName}"`);
  if (hex === '') return undefined;
  if (fields[name] === '' || fields[name] === null) return bytesOfHex(hex, `"${hexName}"`);
  throw new CommandFailure(`the record has both ${shown(name)} and "${hexName}": remove one`);
}

/** Returns the text of one field of the key. Numbers stay as they are written. */
function keyPart(name: string, fields: Fields, { keySeparator }: FieldOptions, sourceOf: SourceOf): string {
  const path = Object.hasOwn(fields, name) ? [name] : name.split('.');
  const given = path.reduce<unknown>(
    (outer, step) => (isObject(outer) && Object.hasOwn(outer, step) ? outer[step] : undefined),
    fields,
  );
  if (typeof given === 'string') return given;
  if (given === undefined) throw missingField('key', name, fields);
  const source = path
    .slice(1)
    .reduce((outer, step) => memberText(outer, step) as string, sourceOf(path[0] as string));
  if (typeof given === 'number') return source;
  if (isObject(given))
    throw new CommandFailure(
      `${shown(name)} is an object: select one of its fields with a path, like --key-field user.id`,
    );
  if (!Array.isArray(given)) throw new CommandFailure(`${shown(name)} is ${given}: use a string or a number`);
  if (keySeparator === undefined)
    throw new CommandFailure(
      `${shown(name)} is a list: to join its parts, use an option like --key-separator /`,
    );
  const parts = childrenOf(source).map(({ text }, at) => {
    const part: unknown = given[at];
    if (typeof part !== 'object') return typeof part === 'string' ? part : text;
    throw new CommandFailure(`a part of ${shown(name)} is ${shown(part)}: use strings, numbers or booleans`);
  });
  return parts.join(keySeparator);
}

function keyOf(fields: Fields, options: FieldOptions, sourceOf: SourceOf): Uint8Array {
  const { keyFields, keySeparator } = options;
  return (
    hexBytesOf(fields, 'keyHex', keyFields[0] as string) ??
    bytesOfText(
      keyFields.map((name) => keyPart(name, fields, options, sourceOf)).join(keySeparator),
      'the key',
    )
  );
}

function valueBytesOf(fields: Fields, { valueField }: FieldOptions, sourceOf: SourceOf): Uint8Array {
  const bytes = hexBytesOf(fields, 'valueHex', valueField);
  if (bytes !== undefined) return bytes;
  if (!Object.hasOwn(fields, valueField)) throw missingField('value', valueField, fields);
  const given = fields[valueField];
  return bytesOfText(typeof given === 'string' ? given : sourceOf(valueField), 'the value');
}

/** Builds a record whose value is a JSON object of `members`. */
export function wholeRecordOf(
  fields: Fields,
  members: readonly Child[],
  options: FieldOptions,
  sourceOf: SourceOf,
): LoadRecord {
  const kept = members.filter(({ name = '' }) => !options.ignoredFields.includes(name));
  if (options.rowOf !== undefined) return options.rowOf(kept);
  const key = keyOf(fields, options, sourceOf);
  const json = `{${kept.map(({ name, text }) => `${JSON.stringify(name)}:${text}`).join(',')}}`;
  const value = bytesOfText(json, 'the value');
  checkSizes(key, value);
  return { key, value, ...wholeLifetimeOf(fields, options) };
}

export function recordOf(fields: Fields, options: FieldOptions, sourceOf: SourceOf): LoadRecord {
  const key = keyOf(fields, options, sourceOf);
  const value = valueBytesOf(fields, options, sourceOf);
  checkSizes(key, value);
  // Fast path for the most common record.
  if (
    options.keyFields[0] === 'key' &&
    options.valueField === 'value' &&
    Object.keys(fields).length === 2 &&
    'key' in fields
  )
    return { key, value };
  refuseOtherFields(fields, knownFields(options), options);
  return { key, value, ...lifetimeOf(fields, options), ifAbsent: ifAbsentOf(fields, options) };
}

function ifAbsentOf(
  fields: Fields,
  { keyFields, valueField, ignoredFields }: FieldOptions,
): true | undefined {
  const text = settingOf(fields, 'ifAbsent');
  if (text === undefined || [...keyFields, valueField, ...ignoredFields].map(fold).includes('ifabsent'))
    return undefined;
  if (/^(true|t|yes|1)$/i.test(text)) return true;
  if (/^(false|f|no|0)$/i.test(text)) return undefined;
  throw new CommandFailure(`"ifAbsent" is ${shown(text)}: use true or false`);
}

/** The last time that has a four-digit year. */
const EXPIRY_MS_MAX = Date.UTC(9999, 11, 31);

/** Returns a line of `dump`. The expiry is absolute, so that the time until the load counts against it. */
export function dumpFields({ key, value, expiresAt }: SavedRecord): Fields {
  const fields = { ...jsonField('key', key), ...jsonField('value', value) };
  if (expiresAt === 0) return fields;
  return { ...fields, expiresAt: new Date(Math.min(expiresAt, EXPIRY_MS_MAX)).toISOString() };
}
