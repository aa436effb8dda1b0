import { DecodeError, GID_MAX, isCount, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';

/**
 * Validators for untrusted control values. Each returns the typed value or throws with the field's path.
 *
 * The controller decodes its log entries with some of them, so what they accept must not change.
 */

export type Validator<T> = (value: ControlValue, where: string) => T;

/** A validator for each field of `T`. Fields are read, and appear in the result, in this order. Others are ignored. */
export type Schema<T> = { readonly [K in keyof T]-?: Validator<T[K]> };

export function invalidField(where: string, expected: string): DecodeError {
  return new DecodeError(`${where} is not ${expected}`, { where });
}

export type Fields = { readonly [key: string]: ControlValue };

export function fields(value: ControlValue, where: string): Fields {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isObject || value instanceof Uint8Array) throw invalidField(where, 'an object');
  return value as Fields;
}

export function list<T>(value: ControlValue, where: string, max: number, item: Validator<T>): T[] {
  if (!Array.isArray(value) || value.length > max) throw invalidField(where, `a list of at most ${max}`);
  return (value as readonly ControlValue[]).map((each, at): T => item(each, `${where}[${at}]`));
}

export function text(value: ControlValue, where: string, max = 1024): string {
  if (typeof value !== 'string' || value.length > max)
    throw invalidField(where, `a text of at most ${max} characters`);
  return value;
}

export function count(value: ControlValue, where: string, max: number = Number.MAX_SAFE_INTEGER): number {
  if (typeof value !== 'number' || !isCount(value) || value > max)
    throw invalidField(where, `a whole number up to ${max}`);
  return value;
}

/** Any finite number. */
export function finiteNumber(value: ControlValue, where: string): number {
  if (typeof value !== 'number' || !Number.isFinite(value)) throw invalidField(where, 'a number');
  return value;
}

export function flag(value: ControlValue, where: string): boolean {
  if (typeof value !== 'boolean') throw invalidField(where, 'true or false');
  return value;
}

export function oneOf<T extends string>(value: ControlValue, where: string, values: readonly T[]): T {
  const found = values.find((each) => each === value);
  if (found === undefined) throw invalidField(where, `one of ${values.join(', ')}`);
  return found;
}

export function bytes(value: ControlValue, where: string): Uint8Array {
  if (!(value instanceof Uint8Array)) throw invalidField(where, 'bytes');
  return value;
}

/** Treats absent and null alike, because encoding may lose the difference. */
export function optional<T>(
  value: ControlValue | undefined,
  read: (value: ControlValue) => T,
): T | undefined {
  return value === undefined || value === null ? undefined : read(value);
}

export function storeId(value: ControlValue, where: string): StoreId {
  return text(value, where, 64);
}

// Building blocks of schemas

/** Reads the fields that a schema lists. `prefix` precedes the name of a field in errors. */
export function readFields<T>(schema: Schema<T>, from: Fields, prefix: string): T {
  const result: Record<string, unknown> = {};
  for (const name in schema) result[name] = schema[name](from[name], prefix + name);
  return result as T;
}

export function record<T>(schema: Schema<T>): Validator<T> {
  return (value, where) => readFields(schema, fields(value, where), `${where}.`);
}

/** Returns the reader of an admin method's result. */
export function resultOf<T>(schema: Schema<T>): (value: ControlValue) => T {
  return (value) => record(schema)(value, 'result');
}

export function listOf<T>(max: number, item: Validator<T>): Validator<T[]> {
  return (value, where) => list(value, where, max, item);
}

export function optionalOf<T>(read: Validator<T>): Validator<T | undefined> {
  return (value, where) => optional(value, (each) => read(each, where));
}

export function enumOf<const T extends string>(values: readonly T[]): Validator<T> {
  return (value, where) => oneOf(value, where, values);
}

export function countUpTo(max: number): Validator<number> {
  return (value, where) => count(value, where, max);
}

export function textUpTo(max: number): Validator<string> {
  return (value, where) => text(value, where, max);
}

/** 0 is the controller group. */
export const groupId: Validator<number> = countUpTo(GID_MAX);
