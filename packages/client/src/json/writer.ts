import type { ValueIssue } from '../errors.ts';
import { typeName } from '../options/check.ts';
import { mayRound } from './numbers.ts';
import { isAligned, type Origin, omittedOf, partOf, placeOf, sourceOf } from './origin.ts';
import {
  copyOf,
  covers,
  type Fields,
  hasJsonForm,
  isPlain,
  isSame,
  type Path,
  partAt,
  sortKeyOf,
  spells,
} from './tree.ts';

const DEPTH_MAX = 1_000;

/** Only a schema that has a fallback reads this as it reads the stored value. */
function nonsenseFor({ seen, stored }: Origin): unknown {
  return typeof seen === 'string' && typeof stored === 'string' ? `\0${stored}\0` : [{}];
}

function isCoerced({ seen, stored }: Origin): boolean {
  return seen === Boolean(stored) || (typeof stored === 'string' && stored === JSON.stringify(seen));
}

/** A part of a value cannot be written. */
export class Refusal extends Error implements ValueIssue {
  readonly path: Path;
  constructor(path: Path, message: string) {
    super(message);
    this.path = [...path];
  }
}

function classOf(instance: object): string {
  return `an instance of ${instance.constructor?.name || 'a class'}`;
}

/** What a merge leaves out of the stored value. It names members of `hidden` and `forms`. */
export interface Variant {
  readonly dropped?: ReadonlySet<string>;
  /** The place that gets nonsense instead of its stored form. */
  readonly probed?: string;
}

/** Where a value is written. */
export interface Target extends Variant {
  /** The key with its prefix. */
  readonly key: string;
  /** The value that the write replaces, if it was read. */
  readonly replaced: Origin | undefined;
}

/**
 * Merges the stored value, what the schema has read from it, and the caller's value into one JSON text. It accepts only
 * the types that can return unchanged.
 */
export class JsonWriter {
  readonly text: string;
  /** The strings and numbers that the application may have computed from the schema's output. */
  readonly changes: { readonly path: Path; readonly value: unknown }[] = [];
  /** The paths, as JSON, of the kept fields that the schema's output lacks. */
  readonly hidden: Set<string> = new Set();
  /** By place, the unchanged parts that have kept a stored form other than the schema's output. */
  readonly forms: Map<string, { readonly path: Path; readonly seen: unknown }> = new Map();
  /** Whether a hidden field belongs to a copy of the object that was read. */
  hidesInCopy = false;
  readonly #target: Target;
  readonly #path: PropertyKey[] = [];
  readonly #instances: { path: Path; type: string; json: unknown }[] = [];
  /** By place and value, the stored text of numbers. It serves the elements of arrays that have no origin. */
  readonly #spellings = new Map<string, unknown>();
  /** Whether the nearest object is a copy of the one that was read here. */
  #isCopy = false;
  #followsRead: boolean;

  /** Throws a `Refusal`, or whatever a getter or `toJSON` throws. */
  constructor(value: unknown, target: Target) {
    this.#target = target;
    this.#followsRead = target.replaced?.stored !== undefined;
    this.#collectSpellings(target.replaced?.stored, []);
    this.text = JSON.stringify(this.#convert(value, target.replaced));
  }

  /** Whether the text must be checked even without a schema. */
  get needsCheck(): boolean {
    return this.#instances.length > 0;
  }

  /** Finds an instance that is not one in `returned`, the result of reading the text. */
  check(returned: unknown): ValueIssue | undefined {
    const lost = this.#instances.find(({ path, type, json }) => {
      const part = partAt(returned, path);
      return !(hasJsonForm(part) && classOf(part) === type && covers(part, json));
    });
    const remedy = 'store the result of its toJSON(), or use a schema that converts it back';
    return lost && { path: lost.path, message: `${lost.type} would not return as one: ${remedy}` };
  }

  #collectSpellings(stored: unknown, path: Path): void {
    if (JSON.isRawJSON(stored)) this.#spellings.set(placeOf(path) + Number(stored.rawJSON), stored);
    else if (typeof stored === 'object' && stored !== null)
      for (const [step, part] of Array.isArray(stored) ? stored.entries() : Object.entries(stored))
        if (typeof part === 'object') this.#collectSpellings(part, [...path, step]);
  }

  #convert(value: unknown, origin: Origin | undefined): unknown {
    if (this.#path.length > DEPTH_MAX)
      throw new Refusal([], `it contains itself, or has more than ${DEPTH_MAX} levels`);
    const source = sourceOf(value);
    const { key, replaced } = this.#target;
    const isOfKey = source?.key === key;
    const isInPlace =
      isOfKey &&
      placeOf(source.path) === placeOf(this.#path) &&
      // Below an element, the place alone does not tell whose part an object is.
      (origin?.stored === undefined ||
        typeof this.#path.at(-1) === 'number' ||
        source.path.every((step) => typeof step === 'string') ||
        sortKeyOf(source.seen) === sortKeyOf(origin.seen) ||
        source.omitted === omittedOf(origin));
    if (isOfKey && source.omitted && (!replaced || (replaced.stored !== undefined && !isInPlace)))
      throw this.#refusal(
        'it has stored data that a read omits, and does not replace the object that it was read from: read the key again, within the transaction if there is one, and leave the object in its field; or pass structuredClone() of it to write it without that data',
      );
    const wasCopy = this.#isCopy;
    if (source !== undefined || isPlain(value)) this.#isCopy = isInPlace;
    this.#followsRead ||= source !== undefined;
    const converted = origin?.stored === undefined ? this.#new(value) : this.#replace(value, origin);
    this.#isCopy = wasCopy;
    return converted;
  }

  #replace(value: unknown, origin: Origin): unknown {
    const { seen, stored } = origin;
    const json = hasJsonForm(value) ? this.#jsonForm(value) : value;
    if (isPlain(json) && isPlain(seen) && isPlain(stored)) return this.#object(json, origin);
    const areArrays = Array.isArray(json) && Array.isArray(seen) && Array.isArray(stored);
    if (areArrays && isAligned(seen, stored)) return this.#array(json, this.#elementOrigins(json, origin));
    const omitsObjects =
      areArrays && stored.some((item) => isPlain(item) && !seen.some((each) => covers(each, item)));
    if (isSame(copyOf(json), seen)) {
      if (covers(seen, stored) || spells(stored, seen)) return stored;
      const place = placeOf(this.#path);
      // A date or a bigint is the schema's output. In a new object, any other value is an input.
      if (json !== value || typeof value === 'bigint') return stored;
      if (this.#isCopy && typeof seen !== 'object' && isCoerced(origin)) return stored;
      if ((this.#isCopy || omitsObjects) && !this.#target.dropped?.has(place)) {
        this.forms.getOrInsert(place, { path: [...this.#path], seen });
        return place === this.#target.probed ? nonsenseFor(origin) : stored;
      }
    } else if (omitsObjects)
      throw this.#refusal(
        'the schema omits a part of the stored array, which a change would erase: use a view without a schema',
      );
    if (json === undefined && typeof this.#path.at(-1) === 'string') return undefined;
    return this.#new(json);
  }

  /** Converts a part without an origin. The objects in it can have their own. */
  #new(value: unknown): unknown {
    if (typeof value === 'boolean' || value === null) return value;
    if (typeof value === 'string' || Number.isFinite(value)) {
      if (this.#followsRead) this.changes.push({ path: [...this.#path], value });
      if (typeof value === 'string' || this.#spellings.size === 0) return value;
      const spelling = this.#spellings.get(placeOf(this.#path) + value);
      return covers(value, spelling) ? spelling : value;
    }
    if (typeof value === 'number') throw this.#refusal(`JSON cannot represent ${value}`);
    if (typeof value !== 'object') throw this.#refusal(`JSON cannot represent ${typeName(value)}`);
    if (Array.isArray(value)) return this.#array(value, []);
    if (isPlain(value)) return this.#object(value, undefined);
    if (JSON.isRawJSON(value)) return value;
    if (hasJsonForm(value)) return this.#new(this.#jsonForm(value));
    throw this.#refusal(
      `JSON cannot represent ${classOf(value)}: convert it to a plain object, an array or a string`,
    );
  }

  #jsonForm(instance: { toJSON(): unknown }): unknown {
    const json = instance.toJSON();
    if (json === null) throw this.#refusal(`${classOf(instance)} is invalid`);
    this.#instances.push({ path: [...this.#path], type: classOf(instance), json: copyOf(json) });
    return json;
  }

  #object(value: Fields, origin: Origin | undefined): Fields {
    if (typeof value.rawJSON === 'string' && mayRound(value.rawJSON))
      throw this.#refusal('a copy of a JSON.rawJSON would be stored as an object: copy it by reference');
    // The spread defines each field, so that the assignments are safe for `__proto__`.
    const fields: Record<string, unknown> = { ...(origin?.stored as Fields | undefined), ...value };
    for (const name of Object.keys(fields)) {
      const part = origin && Object.hasOwn(origin.seen as Fields, name) ? partOf(origin, name) : undefined;
      if (origin === undefined || Object.hasOwn(value, name)) {
        // A schema can turn a stored value, such as null, into undefined.
        if (fields[name] !== undefined || (part?.stored !== undefined && part.seen === undefined))
          fields[name] = this.#part(name, fields[name], part);
      } else {
        const place = JSON.stringify([...this.#path, name]);
        if (part || this.#target.dropped?.has(place)) fields[name] = undefined;
        else {
          this.hidden.add(place);
          this.hidesInCopy ||= this.#isCopy;
        }
      }
    }
    return fields;
  }

  #array(items: readonly unknown[], origins: readonly (Origin | undefined)[]): unknown[] {
    const converted: unknown[] = [];
    for (let at = 0; at < items.length; at++) converted.push(this.#part(at, items[at], origins[at]));
    return converted;
  }

  #part(step: PropertyKey, value: unknown, origin: Origin | undefined): unknown {
    this.#path.push(step);
    const converted = this.#convert(value, origin);
    this.#path.pop();
    return converted;
  }

  /** Elements can move, so each is found by the value that it had when it was read. Marked ones choose first. */
  #elementOrigins(items: readonly unknown[], array: Origin): (Origin | undefined)[] {
    const parts = (array.stored as unknown[]).map((_, at) => partOf(array, at));
    const free = Map.groupBy(parts.toReversed(), ({ seen }) => sortKeyOf(seen));
    const origins = items.map((item) => {
      const source = sourceOf(item);
      if (source?.key !== this.#target.key) return undefined;
      const equals = free.get(sortKeyOf(source.seen)) ?? [];
      const at = equals.lastIndexOf(parts[source.path.at(-1) as number] as Origin);
      return at < 0 ? undefined : equals.splice(at, 1)[0];
    });
    const omittedAt = (at: number): string => {
      const source = sourceOf(items[at]);
      return source?.key === this.#target.key ? source.omitted : '';
    };
    const hiding = new Set(free.values().filter((equals) => equals.some(omittedOf)));
    for (const [at, item] of items.entries()) {
      if (origins[at] !== undefined || omittedAt(at)) continue;
      const equals = free.get(sortKeyOf(copyOf(item))) ?? [];
      const isObject = typeof item === 'object' && item !== null;
      // A value does not tell which of several equal elements it is.
      if (!isObject || equals.length === 1 || !hiding.has(equals)) origins[at] = equals.pop();
    }
    // An earlier write of the same value has changed the element, but not what a read omits from it.
    const left = Map.groupBy([...free.values()].flat().filter(omittedOf), omittedOf);
    for (const at of items.keys()) origins[at] ??= left.get(omittedAt(at))?.shift();
    const added = items.filter((item, at) => typeof item === 'object' && item !== null && !origins[at]);
    // A field that a new element gives is known to the caller, as with a schema that renames it.
    const known = Object.fromEntries(added.flatMap((item) => Object.entries(item as Fields)));
    const isErased = ({ seen, stored }: Origin) =>
      omittedOf({ seen: isPlain(seen) ? { ...known, ...seen } : seen, stored });
    if (added.length > 0 && left.values().some((rest) => rest.some(isErased)))
      throw this.#refusal(
        'a new element may replace one with stored data that a read omits: change an element with { ...element }, or remove it in a separate write',
      );
    return origins;
  }

  #refusal(message: string): Refusal {
    return new Refusal(this.#path, message);
  }
}
