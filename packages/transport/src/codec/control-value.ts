import { DecodeError, UsageError } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';

/** Limits on control messages, common to all codecs. */

/** Maximum container nesting. The top-level value is at depth 0. */
const DEPTH_MAX = 16;
/** Maximum total of list items and object members in a message. */
const ELEMENTS_MAX = 4096;

/** Enforces the limits during decoding. Throws before an oversized container is allocated. */
export class Budget {
  #elements = 0;

  /** Checks the limits for a container of `count` items at `depth` (the outermost is at 1). */
  enter(depth: number, count: number): void {
    if (depth > DEPTH_MAX)
      throw new DecodeError(`a control message is nested deeper than ${DEPTH_MAX}`, { depth });
    this.#elements += count;
    if (this.#elements > ELEMENTS_MAX) {
      throw new DecodeError(`a control message has more than ${ELEMENTS_MAX} elements`, {
        elements: this.#elements,
      });
    }
  }
}

/** The input of a codec. Objects are represented as maps, so that no key has a special meaning. */
export type PlainValue =
  null | boolean | number | string | Uint8Array | readonly PlainValue[] | ReadonlyMap<string, PlainValue>;

/**
 * Converts a value for encoding and checks it against the receiver's limits. An `undefined` object member is
 * omitted; elsewhere `undefined` becomes null. Every text, including the keys, passes through `escapeText`.
 */
export function toPlain(value: ControlValue, escapeText = (text: string): string => text): PlainValue {
  let elements = 0;
  const count = (more: number): void => {
    elements += more;
    if (elements <= ELEMENTS_MAX) return;
    throw new UsageError(`a message of more than ${ELEMENTS_MAX} elements cannot be sent: send it in pages`);
  };
  const convert = (item: ControlValue, depth: number): PlainValue => {
    if (item === undefined || item === null) return null;
    // Text that is not well formed cannot be written as UTF-8; the receiver gets U+FFFD in its place.
    if (typeof item === 'string') return escapeText(item.toWellFormed());
    if (typeof item === 'boolean' || typeof item === 'number') return item;
    if (typeof item !== 'object') throw new UsageError(`a ${typeof item} cannot be sent in a message`);
    if (item instanceof Uint8Array) return item;
    if (depth === DEPTH_MAX) throw new UsageError(`a message nested deeper than ${DEPTH_MAX} cannot be sent`);
    if (Array.isArray(item)) {
      count(item.length);
      return (item as readonly ControlValue[]).map((inner) => convert(inner, depth + 1));
    }
    return members(item as Readonly<Record<string, ControlValue>>, depth);
  };
  const members = (item: Readonly<Record<string, ControlValue>>, depth: number): PlainValue => {
    const prototype = Object.getPrototypeOf(item);
    if (prototype !== Object.prototype && prototype !== null) {
      throw new UsageError('only plain objects can be sent in a message, not maps or instances of classes');
    }
    const map = new Map<string, PlainValue>();
    for (const [key, inner] of Object.entries(item)) {
      if (inner !== undefined) map.set(escapeText(key.toWellFormed()), convert(inner, depth + 1));
    }
    count(map.size);
    return map;
  };
  return convert(value, 0);
}

/** Returns an object without a prototype, in which `__proto__` is an ordinary key. */
export function emptyObject(): Record<string, ControlValue> {
  return Object.create(null) as Record<string, ControlValue>;
}
