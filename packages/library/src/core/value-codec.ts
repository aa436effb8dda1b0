import { plainBytes, UsageError } from '@flotilla/base';
import { Packr } from 'msgpackr';

/**
 * MessagePack for the application's data. It refuses what would not decode to an equal value, because a restored node
 * would then differ from the others. Objects pass through maps, so that no key has a special meaning.
 */

const DEPTH_MAX = 100;
const packr = new Packr({ useRecords: false, mapsAsObjects: false });

export function encodeValue(value: unknown): Uint8Array {
  return plainBytes(packr.pack(toMaps(value, 0)));
}

/** Also refuses what would behave differently when later commands change the decoded copy. */
export function encodeSnapshot(value: unknown): Uint8Array {
  return plainBytes(packr.pack(toMaps(value, 0, new Set())));
}

/** The result shares no memory with the input. */
export function decodeValue(bytes: Uint8Array): unknown {
  // Pass a new view, because the library attaches a property to its input.
  return fromMaps(packr.unpack(plainBytes(bytes)));
}

function toMaps(value: unknown, depth: number, seen?: Set<object>): unknown {
  if (typeof value === 'string')
    return value.isWellFormed() ? value : refuse('a string with a lone surrogate');
  if (value === undefined || value === null || typeof value === 'boolean' || typeof value === 'number')
    return value;
  if (typeof value !== 'object') return refuse(`a ${typeof value}`);
  if (seen?.has(value) === true)
    throw new UsageError(
      'the state refers to one object twice, but would be restored with two: copy the object',
    );
  seen?.add(value);
  if (value instanceof Uint8Array) return value;
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? refuse('an invalid Date') : value;
  if (depth === DEPTH_MAX) return refuse(`a circular value, or one nested deeper than ${DEPTH_MAX},`);
  if (Array.isArray(value)) return Array.from(value, (item) => toMaps(item, depth + 1, seen));
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null && seen !== undefined) return refuse('an object without a prototype');
  // Test runners may create objects in another realm, so `Object.prototype` is not compared.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null)
    return refuse(`an instance of ${prototype.constructor?.name}`);
  const map = new Map<unknown, unknown>();
  for (const key of Object.keys(value)) map.set(toMaps(key, 0), toMaps(value[key as never], depth + 1, seen));
  return map;
}

function fromMaps(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map(fromMaps);
  if (!(value instanceof Map)) return value;
  for (const [key, item] of value) if (typeof item === 'object') value.set(key, fromMaps(item));
  return Object.fromEntries(value);
}

function refuse(what: string): never {
  throw new UsageError(
    `${what} cannot be replicated: use null, booleans, numbers, strings, Uint8Array, Date, arrays and plain objects`,
  );
}
