/** What copies must know about the classes and functions of the application. */

const NATIVE_SOURCE = /\{\s*\[native code\]\s*\}$/;
const ARROW_SOURCE = /^(?:async\s*)?(?:\(|[\w$]+\s*=>)/;
const PRIVATE_ACCESS = /\.#[\p{ID_Start}$_]/u;

const nativeByPrototype = new WeakMap<object, boolean>();
const privateByPrototype = new WeakMap<object, boolean>();
const boundByFunction = new WeakMap<object, boolean>();

/** Whether a prototype is that of `URL` or `URLSearchParams`, which Node.js implements with `#private` members. */
export function isUrlClass(prototype: object): boolean {
  const tag: unknown = Object.getOwnPropertyDescriptor(prototype, Symbol.toStringTag)?.value;
  return tag === 'URL' || tag === 'URLSearchParams';
}

/** Whether a prototype is that of a built-in class. */
function isNative(prototype: object): boolean {
  return nativeByPrototype.getOrInsertComputed(
    prototype,
    () =>
      isUrlClass(prototype) ||
      (Object.hasOwn(prototype, 'constructor') && NATIVE_SOURCE.test(String(prototype.constructor))),
  );
}

/** Returns the nearest prototype of an object that is built in and is not that of `Object`. */
export function builtInOf(value: object): object | undefined {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return undefined;
  return isNative(prototype) ? prototype : builtInOf(prototype);
}

/** Whether an object has a class that is not built in and uses `#private` members. Only the source shows them. */
export function hasPrivateMembers(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null || isNative(prototype)) return false;
  return privateByPrototype.getOrInsertComputed(prototype, () => {
    const type: unknown = prototype.constructor;
    const text = typeof type === 'function' ? Function.prototype.toString.call(type) : '';
    return PRIVATE_ACCESS.test(text) || hasPrivateMembers(prototype);
  });
}

/** Whether a function has a fixed `this`, which is then not the copy. Others, such as comparators, are safe. */
export function isBound(method: { readonly name: string }): boolean {
  return boundByFunction.getOrInsertComputed(method, () => {
    const text = Function.prototype.toString.call(method);
    return /^bound /.test(method.name) || (ARROW_SOURCE.test(text) && /\bthis\b/.test(text));
  });
}
