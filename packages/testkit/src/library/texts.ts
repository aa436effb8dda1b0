import { inspect } from 'node:util';

/** Converts the application's values to text, for comparisons and reports. */

type Replacer = (this: Record<string, unknown>, key: string, value: unknown) => unknown;

/** Characters that a report shows on each side of the first difference. */
export const EXCERPT = 100;

/** One line for each text, around their first difference. */
export function difference(
  ...texts: [[label: string, text: string], [label: string, text: string]]
): string[] {
  const [[, left], [, right]] = texts;
  let at = 0;
  while (at < left.length && left[at] === right[at]) at++;
  const from = Math.max(0, at - EXCERPT);
  return texts.map(([label, text]) => `${label}: ${from > 0 ? '…' : ''}${text.slice(from, at + EXCERPT)}`);
}

/** The enumerable properties of a value, whatever their order. */
export function propertiesText(value: unknown): string {
  const unlimited = {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    breakLength: Number.POSITIVE_INFINITY,
  };
  return inspect(value, { ...unlimited, sorted: true, compact: true });
}

export function textWithoutBytes(value: unknown): string {
  return textOf(value, function (key, item) {
    return this[key] instanceof Uint8Array ? 'bytes' : plain.call(this, key, item);
  });
}

export function textOf(value: unknown, replacer: Replacer = plain): string {
  try {
    const text = JSON.stringify(value, replacer);
    // Sorting copies the objects, so it would hide a cycle from the first pass.
    return text?.includes('{') ? JSON.stringify(JSON.parse(text), withSortedKeys) : (text ?? 'undefined');
  } catch {
    return 'a value with a cycle';
  }
}

function plain(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // A `Buffer` has already been converted, and must equal the `Uint8Array` that a snapshot restores.
  const original = this[key];
  if (original instanceof Uint8Array || original instanceof Map || original instanceof Set)
    return [...original];
  return typeof value === 'bigint' ? `${value}n` : value;
}

/** The nodes ignore the order of an object's keys. */
function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1)));
}
