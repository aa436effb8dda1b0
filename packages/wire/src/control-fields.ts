import { DecodeError, isCount, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';

/** Validators for untrusted control values. Each returns the typed value or throws with the field's path. */

export function invalidField(where: string, expected: string): DecodeError {
  return new DecodeError(`${where} is not ${expected}`, { where });
}

export type Fields = { readonly [key: string]: ControlValue };

export function fields(value: ControlValue, where: string): Fields {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isObject || value instanceof Uint8Array) throw invalidField(where, 'an object');
  return value as Fields;
}

export function list<T>(
  value: ControlValue,
  where: string,
  max: number,
  item: (value: ControlValue, where: string) => T,
): T[] {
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
