import type { ValueIssue } from '../errors.ts';
import { typeName } from '../options/check.ts';
import { mayRound } from './numbers.ts';
import { hiddenNames, isAligned, markedOrigin, type Origin, partOf, placeOf, type Reader } from './origin.ts';
import {
  copyOf,
  covers,
  type Fields,
  fieldOf,
  hasJsonForm,
  isPlain,
  isSame,
  type Path,
  partAt,
  sortKeyOf,
} from './tree.ts';

const DEPTH_MAX = 1_000;
const REPLACE = 'replace the whole value by putting a new object outside a transaction';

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

/** Whether `given`, if it was made from the part that was read, lacks hidden fields or repeats transformed ones. */
function damages(given: unknown, origin: Origin): boolean {
  const { seen, stored } = origin;
  if (covers(seen, stored)) return false;
  if (Array.isArray(given) && Array.isArray(stored) && Array.isArray(seen))
    return stored.some((_, at) => given.some((item) => damages(item, partOf(origin, at))));
  if (!isPlain(given) || !isPlain(stored) || !isPlain(seen)) return isSame(given, seen);
  return Object.keys(stored).some((name) =>
    Object.hasOwn(seen, name)
      ? damages(fieldOf(given, name), partOf(origin, name))
      : !Object.hasOwn(given, name),
  );
}

/** What a write takes from the stored form of the parts that were read. */
export interface Restoration {
  /** The view that writes. */
  readonly view: Reader;
  /** The origin of the key's value, if the transaction has read it. */
  readonly replaced: Origin | undefined;
  /** Whether unchanged fields get their stored form. Hidden fields are kept in any case. */
  readonly undoesTransforms: boolean;
}

/** Converts one value to the JSON text to store. It accepts only the types that can return unchanged. */
export class JsonWriter {
  readonly text: string;
  /** Whether the text has stored parts that the value does not have. */
  hasRestored = false;
  readonly #restoration: Restoration | undefined;
  readonly #path: PropertyKey[] = [];
  readonly #expectations: Expectation[] = [];

  /** Throws a `Refusal`, or whatever a getter or `toJSON` throws. */
  constructor(value: unknown, restoration?: Restoration) {
    this.#restoration = restoration;
    this.text = JSON.stringify(this.#convert(value, restoration?.replaced));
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

  #convert(value: unknown, inherited: Origin | undefined): unknown {
    if (this.#path.length > DEPTH_MAX)
      throw new Refusal([], `it contains itself, or has more than ${DEPTH_MAX} levels`);
    const found = this.#ownOrigin(value) ?? inherited;
    const origin = found?.stored === undefined || covers(found.seen, found.stored) ? undefined : found;
    if (origin === undefined) return this.#new(value);
    const { seen, stored } = origin;
    const json = hasJsonForm(value) ? this.#jsonForm(value) : value;
    if (isPlain(json) && isPlain(seen) && isPlain(stored)) return this.#object(json, origin);
    const areArrays = Array.isArray(json) && Array.isArray(seen) && Array.isArray(stored);
    if (areArrays && isAligned(seen, stored)) return this.#array(json, this.#elementOrigins(json, origin));
    if (this.#restoration?.undoesTransforms && isSame(copyOf(json), seen)) return this.#restore(origin);
    if (areArrays && !stored.every((item) => seen.some((each) => covers(each, item))))
      throw this.#refusal(
        `the schema omits a part of the stored array, which a change would erase: ${REPLACE}`,
      );
    return this.#new(json);
  }

  /** Converts a part without an origin. The objects in it can have their own. */
  #new(value: unknown): unknown {
    if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
    if (typeof value === 'number') {
      if (Number.isFinite(value)) return value;
      throw this.#refusal(`JSON cannot represent ${value}`);
    }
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
    const hidden = origin && new Set(hiddenNames(origin));
    // The spread defines each field, so that the assignments are safe for `__proto__`.
    const fields: Record<string, unknown> = { ...(origin?.stored as Fields | undefined), ...value };
    for (const name of Object.keys(fields)) {
      const part = origin && partOf(origin, name);
      const isGiven = part === undefined || Object.hasOwn(value, name);
      if (part !== undefined && hidden?.has(name)) {
        if (isGiven)
          fields[name] = fields[name] === undefined ? undefined : this.#part(name, fields[name], undefined);
        else this.#keepHidden(part);
      } else if (isGiven && fields[name] !== undefined) {
        if (part !== undefined && hidden?.size !== 0) this.#expectChange(name, fields[name], part);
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

  /** Elements can move, so one without an origin of its own is found by its value. */
  #elementOrigins(items: readonly unknown[], array: Origin): (Origin | undefined)[] {
    const own = items.map((item) => this.#ownOrigin(item));
    const taken = new Set(own.map((origin) => origin?.stored));
    const parts = (array.stored as unknown[]).map((_, at) => partOf(array, at));
    const free = Map.groupBy(parts.filter(({ stored }) => !taken.has(stored)).reverse(), ({ seen }) =>
      sortKeyOf(seen),
    );
    const copies = items.map((item, at) => (own[at] === undefined ? copyOf(item) : undefined));
    const origins = own.map((origin, at) => origin ?? free.get(sortKeyOf(copies[at]))?.pop());
    const added = copies.filter((copy, at) => origins[at] === undefined && typeof copy === 'object');
    if ([...free.values()].flat().some((removed) => added.some((copy) => damages(copy, removed))))
      throw this.#refusal(
        `a new element replaces one with fields that the schema removes or transforms: copy it with { ...element }, or ${REPLACE}`,
      );
    return origins;
  }

  /** The stored form belongs to the views of one prefix, and of one schema. For any other, the value is new. */
  #ownOrigin(value: unknown): Origin | undefined {
    const origin = markedOrigin(value);
    const view = this.#restoration?.view;
    if (origin === undefined || view === undefined) return undefined;
    const { prefix, schema } = origin.reader;
    return prefix === view.prefix || schema === view.schema ? origin : undefined;
  }

  #keepHidden({ reader }: Origin): void {
    this.hasRestored = true;
    if (reader.prefix !== this.#restoration?.view.prefix)
      throw this.#refusal(
        'it was read under another prefix, and has stored fields that the schema removes: to copy them, read it without a schema; to omit them, pass structuredClone(value)',
      );
  }

  #restore({ reader, place, seen, stored }: Origin): unknown {
    this.hasRestored = true;
    // In its old place, a field can differ rightly, because the schema computes it from other fields.
    if (reader.schema !== this.#restoration?.view.schema || place !== this.#path.reduce(placeOf, ''))
      this.#expect(
        'it was read with a transformation that does not apply here: pass structuredClone() of the object that has it',
        (returned) => covers(returned, seen),
      );
    return stored;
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
