import type { ValueIssue } from '../errors.ts';
import { typeName } from '../options/check.ts';
import { mayRound } from './numbers.ts';
import { isAligned, isPartial, type Origin, partOf, placeOf, sourceOf } from './origin.ts';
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
export const UNTYPED = 'write the stored form through a view without a schema';

/** A part of a value cannot be written. */
export class Refusal extends Error implements ValueIssue {
  readonly path: Path;
  constructor(path: Path, message: string) {
    super(message);
    this.path = [...path];
  }
}

/** A condition on one part of what the next read returns. */
interface Expectation extends ValueIssue {
  holds(returned: unknown): boolean;
}

function classOf(instance: object): string {
  return `an instance of ${instance.constructor?.name || 'a class'}`;
}

/** Where a value is written. */
export interface Target {
  /** The key with its prefix. */
  readonly key: string;
  /** The value that the write replaces, if it was read. */
  readonly replaced: Origin | undefined;
  /** Whether unchanged fields get their stored form. Hidden fields and the text of numbers are kept in any case. */
  readonly undoesTransforms: boolean;
}

/** Converts one value to the JSON text to store. It accepts only the types that can return unchanged. */
export class JsonWriter {
  readonly text: string;
  /** The strings and numbers that the application may have computed from the schema's output. */
  readonly changes: { readonly path: Path; readonly value: unknown }[] = [];
  readonly #target: Target;
  readonly #path: PropertyKey[] = [];
  readonly #expectations: Expectation[] = [];
  /** By place and value, the stored text of numbers. It serves the elements of arrays that have no origin. */
  readonly #spellings = new Map<string, unknown>();
  /** Whether the nearest object is a copy of the one that was read here. */
  #isCopy = false;
  #followsRead: boolean;

  /** Throws a `Refusal`, or whatever a getter or `toJSON` throws. */
  constructor(value: unknown, target: Target) {
    this.#target = target;
    this.#followsRead = target.replaced !== undefined;
    this.#collectSpellings(target.replaced?.stored, []);
    this.text = JSON.stringify(this.#convert(value, target.replaced));
  }

  /** Whether the text must be checked even without a schema. */
  get needsCheck(): boolean {
    return this.#expectations.length > 0;
  }

  /** Finds a part of the value that is wrong in `returned`, the result of reading the text. */
  check(returned: unknown): ValueIssue | undefined {
    const unmet = this.#expectations.find(({ path, holds }) => !holds(partAt(returned, path)));
    return unmet && { path: unmet.path, message: unmet.message };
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
    const isOfKey = source?.key === this.#target.key;
    const isInPlace =
      isOfKey &&
      origin?.stored !== undefined &&
      placeOf(source.path) === placeOf(this.#path) &&
      (source.path.every((step) => typeof step === 'string') ||
        sortKeyOf(source.seen) === sortKeyOf(origin.seen));
    if (isOfKey && !isInPlace && source.isPartial)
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
    if (isSame(copyOf(json), seen)) {
      if (covers(seen, stored) || spells(stored, seen)) return stored;
      if (this.#target.undoesTransforms) {
        // A date or a bigint is the schema's output. Any other value can also be a new input.
        if (this.#isCopy || json !== value || typeof value === 'bigint') return stored;
        throw this.#refusal(
          `the schema reads another stored value as this one: to keep that, copy the object that was read with { ...object }; to replace it, ${UNTYPED}`,
        );
      }
    }
    if (areArrays && !stored.every((item) => seen.some((each) => covers(each, item))))
      throw this.#refusal(
        `the schema omits a part of the stored array, which a change would erase: ${UNTYPED}`,
      );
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
    const copy = copyOf(json);
    if (json === null) throw this.#refusal(`${classOf(instance)} is invalid`);
    this.#expect(
      `${classOf(instance)} would not return as one: store the result of its toJSON(), or use a schema that converts it back`,
      (returned) =>
        hasJsonForm(returned) && classOf(returned) === classOf(instance) && covers(returned, copy),
    );
    return json;
  }

  #object(value: Fields, origin: Origin | undefined): Fields {
    if (typeof value.rawJSON === 'string' && mayRound(value.rawJSON))
      throw this.#refusal('a copy of a JSON.rawJSON would be stored as an object: copy it by reference');
    const hidden = new Set(
      Object.keys(origin?.stored ?? {}).filter((name) => !Object.hasOwn(origin?.seen as Fields, name)),
    );
    // The spread defines each field, so that the assignments are safe for `__proto__`.
    const fields: Record<string, unknown> = { ...(origin?.stored as Fields | undefined), ...value };
    for (const name of Object.keys(fields)) {
      const part = origin && partOf(origin, name);
      const isGiven = part === undefined || Object.hasOwn(value, name);
      if (hidden.has(name)) {
        if (isGiven && fields[name] !== undefined) fields[name] = this.#part(name, fields[name], undefined);
      } else if (isGiven && fields[name] !== undefined) {
        if (part !== undefined && hidden.size > 0) this.#expectChange(name, fields[name], part);
        fields[name] = this.#part(name, fields[name], part);
      } else {
        // A schema can turn a stored value, such as null, into undefined.
        fields[name] = part?.seen === undefined ? part?.stored : undefined;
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
    const hiding = new Set(free.values().filter((equals) => equals.some(isPartial)));
    let hasNew = false;
    for (const [at, item] of items.entries()) {
      if (origins[at] !== undefined) continue;
      const equals = free.get(sortKeyOf(copyOf(item))) ?? [];
      const isObject = typeof item === 'object' && item !== null;
      // A value does not tell which of several equal elements it is.
      if (!isObject || equals.length === 1 || !hiding.has(equals)) origins[at] = equals.pop();
      hasNew ||= isObject && origins[at] === undefined;
    }
    if (hasNew && [...free.values()].flat().some(isPartial))
      throw this.#refusal(
        'a new element may replace one with stored data that a read omits: change an element with { ...element }, or remove it in a separate write',
      );
    return origins;
  }

  /** A schema that renames a field would still read the hidden, old one. */
  #expectChange(name: string, value: unknown, { seen, stored }: Origin): void {
    const copy = copyOf(value);
    if (covers(seen, copy) || covers(stored, copy)) return;
    this.#expect(
      'the schema would ignore this change: set only the fields of its input',
      (returned) => !isSame(copyOf(returned), seen),
      name,
    );
  }

  #expect(message: string, holds: Expectation['holds'], ...steps: Path): void {
    this.#expectations.push({ path: [...this.#path, ...steps], message, holds });
  }

  #refusal(message: string): Refusal {
    return new Refusal(this.#path, message);
  }
}
