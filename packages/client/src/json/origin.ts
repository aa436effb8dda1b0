import { copyOf, covers, type Fields, fieldOf, hasJsonForm, isPlain, sortKeyOf } from './tree.ts';

/**
 * A read can return less than is stored: a schema removes or transforms fields, and a long fraction is rounded. Each
 * object of such a value records its origin, from which a write restores what the application has not changed. The record
 * is an enumerable symbol, the only thing that `{ ...value }` preserves. Other values have none.
 */

const ORIGIN = Symbol('flotilla.origin');

/** The view or queue that read a value. */
export interface Reader {
  readonly prefix: string;
  readonly schema: unknown;
}

/** One part of a value that was read. */
export interface Origin {
  readonly reader: Reader;
  /** The names of the fields that lead to it. */
  readonly place: string;
  /** A copy of what the application received. */
  readonly seen: unknown;
  readonly stored: unknown;
}

/** Hides the origin from `console.log` and from comparisons, because it has fields that the schema has removed. */
class Mark {
  readonly #origin: Origin;
  constructor(origin: Origin) {
    this.#origin = origin;
  }
  get origin(): Origin {
    return this.#origin;
  }
}

export function markedOrigin(value: unknown): Origin | undefined {
  return (fieldOf(value, ORIGIN) as Mark | undefined)?.origin;
}

export function placeOf(parent: string, step: PropertyKey): string {
  return typeof step === 'string' ? `${parent}.${step}` : parent;
}

export function partOf({ reader, place, seen, stored }: Origin, step: PropertyKey): Origin {
  return { reader, place: placeOf(place, step), seen: fieldOf(seen, step), stored: fieldOf(stored, step) };
}

/** Returns the stored fields of an object that the schema has removed. */
export function hiddenNames({ seen, stored }: Origin): string[] {
  return isPlain(seen) && isPlain(stored)
    ? Object.keys(stored).filter((name) => !Object.hasOwn(seen, name))
    : [];
}

/** Whether each element that was read is the stored one at its position. A schema can filter or sort an array. */
export function isAligned(seen: readonly unknown[], stored: readonly unknown[]): boolean {
  const isReordered = (columnOf: (item: unknown) => unknown): boolean => {
    if (seen.every((item, at) => columnOf(item) === columnOf(stored[at]))) return false;
    const [now, before] = [seen, stored].map((items) => items.map((item) => sortKeyOf(columnOf(item))));
    return String(now) !== String(before) && String(now?.sort()) === String(before?.sort());
  };
  if (seen.length !== stored.length) return false;
  if (!isPlain(seen[0])) return !isReordered((item) => item);
  return !Object.keys(seen[0]).some((name) => isReordered((item) => fieldOf(item, name)));
}

function isOrdinaryObject(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** Like `copyOf`, but an instance that the schema has made of a stored object counts as its own fields. */
function seenOf(value: unknown, stored: unknown): unknown {
  if (Array.isArray(value)) return value.map((item, at) => seenOf(item, fieldOf(stored, at)));
  if (!isPlain(stored) || hasJsonForm(value) || !isOrdinaryObject(value)) return copyOf(value);
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, seenOf(field, fieldOf(stored, name))]),
  );
}

/** Marks copies, because a schema can return objects that are frozen or shared. */
function marked(value: unknown, origin: Origin): unknown {
  const { seen, stored } = origin;
  if (typeof value !== 'object' || value === null || covers(seen, stored)) return value;
  let copy: object;
  if (Array.isArray(value)) {
    const hasParts = Array.isArray(stored) && isAligned(seen as unknown[], stored);
    copy = value.map((item, at) => (hasParts ? marked(item, partOf(origin, at)) : item));
    // No copy of an array preserves a property, so it need not be enumerable.
    Object.defineProperty(copy, ORIGIN, { value: new Mark(origin) });
  } else if (!isPlain(seen) || !isPlain(stored)) {
    return value;
  } else if (isPlain(value)) {
    const fields: Record<PropertyKey, unknown> = { ...value, [ORIGIN]: new Mark(origin) };
    for (const name of Object.keys(value)) fields[name] = marked(value[name], partOf(origin, name));
    copy = fields;
  } else {
    Reflect.set(value, ORIGIN, new Mark(origin));
    return value;
  }
  return Object.isFrozen(value) ? Object.freeze(copy) : copy;
}

/** Returns the value for the application, and its origin. `stored` must not share objects with `value`. */
export function withOrigin<T>(value: T, stored: unknown, reader: Reader): { value: T; origin: Origin } {
  const origin = { reader, place: '', seen: seenOf(value, stored), stored };
  return { value: marked(value, origin) as T, origin };
}
