import { DecodeError, isCount, type StoreId } from '@flotilla/base';
import type { ColdValue } from '@flotilla/ports';

/** Validators for untrusted control values. Each returns the typed value or throws with the field's path. */

export function wrong(where: string, wanted: string): DecodeError {
  return new DecodeError(`${where} is not ${wanted}`, { where });
}

export type Fields = { readonly [key: string]: ColdValue };

export function fields(value: ColdValue, where: string): Fields {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isObject || value instanceof Uint8Array) throw wrong(where, 'an object');
  return value as Fields;
}

export function list<T>(
  value: ColdValue,
  where: string,
  max: number,
  item: (value: ColdValue, where: string) => T,
): T[] {
  if (!Array.isArray(value) || value.length > max) throw wrong(where, `a list of at most ${max}`);
  return (value as readonly ColdValue[]).map((each, at): T => item(each, `${where}[${at}]`));
}

export function text(value: ColdValue, where: string, max = 1024): string {
  if (typeof value !== 'string' || value.length > max)
    throw wrong(where, `a text of at most ${max} characters`);
  return value;
}

export function count(value: ColdValue, where: string, max: number = Number.MAX_SAFE_INTEGER): number {
  if (typeof value !== 'number' || !isCount(value) || value > max)
    throw wrong(where, `a whole number up to ${max}`);
  return value;
}

/** Any finite number. */
export function measure(value: ColdValue, where: string): number {
  if (typeof value !== 'number' || !Number.isFinite(value)) throw wrong(where, 'a number');
  return value;
}

export function flag(value: ColdValue, where: string): boolean {
  if (typeof value !== 'boolean') throw wrong(where, 'true or false');
  return value;
}

export function oneOf<T extends string>(value: ColdValue, where: string, values: readonly T[]): T {
  const found = values.find((each) => each === value);
  if (found === undefined) throw wrong(where, `one of ${values.join(', ')}`);
  return found;
}

export function bytes(value: ColdValue, where: string): Uint8Array {
  if (!(value instanceof Uint8Array)) throw wrong(where, 'bytes');
  return value;
}

/** Treats absent and null alike, because encoding may lose the difference. */
export function optional<T>(value: ColdValue | undefined, read: (value: ColdValue) => T): T | undefined {
  return value === undefined || value === null ? undefined : read(value);
}

export function storeId(value: ColdValue, where: string): StoreId {
  return text(value, where, 64);
}
