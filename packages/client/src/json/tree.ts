/** Inspects and compares the trees of objects and arrays that views read and write. */

import { isDeepStrictEqual } from 'node:util';
import { mayRound } from './numbers.ts';

export type Fields = Readonly<Record<PropertyKey, unknown>>;
export type Path = readonly PropertyKey[];

/** Also accepts an object without a prototype, and one of another realm, such as a test runner's. */
export function isPlain(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return true;
  return prototype === null ? !JSON.isRawJSON(value) : Object.getPrototypeOf(prototype) === null;
}

/** Whether it is an instance of a class that has a JSON form, such as a `Date`. */
export function hasJsonForm(value: unknown): value is { toJSON(): unknown } {
  return (
    typeof value === 'object' && typeof (value as Fields | null)?.toJSON === 'function' && !isPlain(value)
  );
}

export function fieldOf(parent: unknown, name: PropertyKey): unknown {
  return typeof parent === 'object' && parent !== null && Object.hasOwn(parent, name)
    ? (parent as Fields)[name]
    : undefined;
}

export function partAt(value: unknown, path: Path): unknown {
  return path.reduce(fieldOf, value);
}

/**
 * Returns a copy that later changes of the value do not affect. An instance becomes its JSON form. Without one, its changes
 * cannot be detected, so it becomes a symbol that equals nothing else.
 */
export function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || JSON.isRawJSON(value)) return value;
  if (hasJsonForm(value)) return copyOf(value.toJSON());
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isPlain(value)) return Symbol('instance');
  return Object.fromEntries(Object.keys(value).map((name) => [name, copyOf(value[name])]));
}

/** Copies a JSON object that contains no other, which is much faster than parsing it again. Otherwise it returns undefined. */
export function flatCopyOf(json: unknown): Fields | undefined {
  if (!isPlain(json)) return undefined;
  for (const name in json) if (typeof json[name] === 'object' && json[name] !== null) return undefined;
  return { ...json };
}

/** Whether `value` has everything that is in `json`. Its objects may have further fields. */
export function covers(value: unknown, json: unknown): boolean {
  if (value === json) return true;
  if (hasJsonForm(value)) return covers(value.toJSON(), json);
  if (Array.isArray(json))
    return (
      Array.isArray(value) &&
      value.length === json.length &&
      json.every((item, at) => covers(value[at], item))
    );
  if (isPlain(json))
    return isPlain(value) && Object.keys(json).every((name) => covers(value[name], json[name]));
  if (JSON.isRawJSON(json))
    return JSON.isRawJSON(value)
      ? value.rawJSON === json.rawJSON
      : spells(json, value) && !mayRound(json.rawJSON);
  return Object.is(value, json);
}

/** Whether `json` is the text of a number that is read as `value`. */
export function spells(json: unknown, value: unknown): boolean {
  return JSON.isRawJSON(json) && Number(json.rawJSON) === value;
}

/** Returns the paths, as text, at which two values differ. */
export function differences(
  left: unknown,
  right: unknown,
  path = '',
  found: Set<string> = new Set(),
): Set<string> {
  const [a, b] = [left, right].map((side) => (hasJsonForm(side) ? side.toJSON() : side));
  if ((isPlain(a) && isPlain(b)) || (Array.isArray(a) && Array.isArray(b)))
    for (const name of Object.keys({ ...a, ...b }))
      differences(fieldOf(a, name), fieldOf(b, name), `${path}.${name}`, found);
  else if (!isDeepStrictEqual(a, b)) found.add(path);
  return found;
}

/** Compares two results of `copyOf`. */
export function isSame(left: unknown, right: unknown): boolean {
  return covers(left, right) && covers(right, left);
}

/** Returns a text by which equal results of `copyOf` can be sorted and looked up. */
export function sortKeyOf(copy: unknown): string {
  return JSON.stringify([copy], (_, part) => (typeof part === 'bigint' ? `${part}n` : part));
}
