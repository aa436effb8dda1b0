import { UsageError } from '@flotilla/base';
import { isPlainObject } from '../value-codec.ts';
import { builtInOf, hasPrivateMembers, isBound, isUrlClass } from './classes.ts';

const CLONED_PROTOTYPES: ReadonlySet<object> = new Set([
  // oxlint-disable-next-line no-restricted-globals -- The class is only compared.
  Date.prototype,
  ArrayBuffer.prototype,
  // oxlint-disable-next-line no-restricted-globals -- The class is only compared.
  DataView.prototype,
]);

/** A constant cannot change, so it keeps its identity in copies. */
function isConstant(value: object): boolean {
  return (
    Object.isFrozen(value) &&
    builtInOf(value) === undefined &&
    !hasPrivateMembers(value) &&
    !Reflect.ownKeys(value).some((key) => isObject(Reflect.get(value, key)))
  );
}

function isTemporal(value: object): boolean {
  return String(Reflect.get(value, Symbol.toStringTag)).startsWith('Temporal.');
}

/** Copies a value, so that it shares no object with a state in memory. Throws if a copy of some part would differ from it. */
export function copyData<T>(root: T): T {
  if (typeof root !== 'object' && typeof root !== 'function') return root;
  const copies = new Map<object, object>();
  const copyOf = (value: unknown): unknown => {
    if (typeof value === 'function' && isBound(value)) refuse('a function that is bound to an object');
    if (!isObject(value)) return value;
    const copy = copies.get(value) ?? shallowCopy(value);
    if (copy !== value) copies.set(value, copy);
    return copy;
  };
  const result = copyOf(root);
  // The loop also visits the copies that it adds, so deep data needs no recursion.
  for (const [source, copy] of copies) fill(source, copy, copyOf);
  return result as T;
}

/** Copies what a query has thrown, if it contains an object, which may belong to the state, and can be copied. */
export function copyError(error: unknown): unknown {
  try {
    const isFlat =
      Error.isError(error) && !Reflect.ownKeys(error).some((key) => isObject(Reflect.get(error, key)));
    return isFlat ? error : copyData(error);
  } catch {
    return error;
  }
}

/** Copies a date, a regular expression, a URL or binary data. Returns undefined for any other object. */
function copyLeaf(value: object, prototype: object): object | undefined {
  if (prototype === RegExp.prototype)
    return Object.assign(structuredClone(value), { lastIndex: (value as RegExp).lastIndex });
  if (CLONED_PROTOTYPES.has(prototype)) return structuredClone(value);
  if (isUrlClass(prototype)) return Reflect.construct(prototype.constructor, [String(value)]);
  // This method serves all typed arrays. That of `Buffer` does not copy.
  if (ArrayBuffer.isView(value) && 'length' in value) return Uint8Array.prototype.slice.call(value);
  return undefined;
}

/** Leaves collections empty. Returns the value itself if it cannot change. */
function shallowCopy(value: object): object {
  if (isConstant(value)) return value;
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return { ...value };
  if (prototype === Array.prototype)
    return Object.assign(new Array((value as unknown[]).length), value as unknown[]);
  if (isPlainObject(value)) return Object.setPrototypeOf({ ...value }, prototype);
  if (ArrayBuffer.isView(value) && 'length' in value) return copyLeaf(value, prototype) as object;
  if (hasPrivateMembers(value))
    refuse(`an instance of ${value.constructor.name}, which has #private members,`);
  if (isTemporal(value)) return value;
  const copy = Object.setPrototypeOf(emptyLike(value), prototype);
  for (const key of Reflect.ownKeys(value)) {
    const enumerable = Object.prototype.propertyIsEnumerable.call(value, key);
    const configurable = Object.getOwnPropertyDescriptor(copy, key)?.configurable ?? true;
    Object.defineProperty(copy, key, {
      value: Reflect.get(value, key),
      writable: true,
      enumerable,
      configurable,
    });
  }
  return copy;
}

/** Returns an object with the same internal slots. */
function emptyLike(value: object): object {
  const builtIn = builtInOf(value);
  if (builtIn === undefined) return {};
  if (Array.isArray(value)) return [];
  if (value instanceof Map) return new Map();
  if (value instanceof Set) return new Set();
  if (Error.isError(value)) return new Error();
  return copyLeaf(value, builtIn) ?? refuse(`an instance of ${value.constructor.name}`);
}

function fill(source: object, copy: object, copyOf: (value: unknown) => unknown): void {
  if (ArrayBuffer.isView(copy)) return;
  // The methods of a subclass may have other effects.
  if (source instanceof Map)
    for (const [key, item] of Map.prototype.entries.call(source))
      Map.prototype.set.call(copy, copyOf(key), copyOf(item));
  else if (source instanceof Set)
    for (const item of Set.prototype.values.call(source)) Set.prototype.add.call(copy, copyOf(item));
  const properties = copy as Record<PropertyKey, unknown>;
  for (const key of Reflect.ownKeys(copy)) properties[key] = copyOf(properties[key]);
}

function refuse(what: string): never {
  throw new UsageError(
    `${what} cannot be copied: return its data, or give its class ordinary fields and methods`,
  );
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
