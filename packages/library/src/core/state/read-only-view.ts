import { builtInOf, isBound, isNative } from './classes.ts';
import { copyLeaf, isConstant, isObject, isSameLeaf, isTemporal } from './copy.ts';

type Method = (...args: unknown[]) => unknown;

const COLLECTION_WRITES: ReadonlySet<unknown> = new Set([
  'add',
  'clear',
  'delete',
  'getOrInsert',
  'getOrInsertComputed',
  'set',
]);
const SET_OPERATIONS: ReadonlySet<unknown> = new Set([
  'difference',
  'intersection',
  'isDisjointFrom',
  'isSubsetOf',
  'isSupersetOf',
  'symmetricDifference',
  'union',
]);
/** The methods that visit every element of an array. They are faster on an array than on its proxy. */
const WHOLE_ARRAY_METHODS: ReadonlySet<unknown> = new Set(
  (['filter', 'flatMap', 'forEach', 'map', 'reduce', 'toSorted'] as const).map(
    (name) => Array.prototype[name],
  ),
);
/** A frozen object with fewer properties is copied by each query, which saves the memory for its copy. */
const KEPT_COPY_PROPERTIES_MIN = 32;

/** Without these results of `targetOf`, reading one property of a large frozen object would visit all of them. */
const keptTargets = new WeakMap<object, object | undefined>();

/** The property under which a view has its object. */
const SOURCE: unique symbol = Symbol('source');

/** Returns the object of a view, and any other value itself. */
export function sourceOf(value: unknown): unknown {
  return (isObject(value) && (value as { [SOURCE]?: object })[SOURCE]) || value;
}

/**
 * The views of an object in memory for one run of a query. They keep its writes from the object, at a cost that depends only on
 * what it reads. An object has one view, so that comparisons within the state lead to the same branches.
 */
export class Views {
  /** The writes of such a function would bypass the views, so it throws instead. */
  hasCalledBound = false;
  #hasRefused = false;
  readonly #views = new Map<object, object>();
  /** By the views that are copies. */
  readonly #originals = new Map<unknown, object>();
  readonly #refuse = (): never => {
    this.#hasRefused = true;
    throw new Error('a query cannot change the state');
  };
  readonly #refuseBound = (): never => {
    this.hasCalledBound = true;
    throw new Error('a view cannot call a bound function');
  };
  readonly #handler: ProxyHandler<object> = {
    get: (source, key, view) => this.#property(source, key, view),
    set: this.#refuse,
    defineProperty: this.#refuse,
    deleteProperty: this.#refuse,
    setPrototypeOf: this.#refuse,
    preventExtensions: this.#refuse,
  };

  /** Whether the query has tried to write, even if it has caught the error. */
  get hasWritten(): boolean {
    return this.#hasRefused || this.#originals.entries().some(([copy, source]) => !isSameLeaf(copy, source));
  }

  hasVisited(value: object): boolean {
    return this.#views.has(value);
  }

  of(value: unknown): unknown {
    if (!isObject(value)) return value;
    let view = this.#views.get(value);
    if (view === undefined) {
      view = this.#create(value);
      this.#views.set(value, view);
    }
    return view;
  }

  #create(source: object): object {
    if (sourceOf(source) !== source || this.#originals.has(source)) return source;
    const target = targetOf(source);
    if (target === undefined) return source;
    if (Array.isArray(source) || builtInOf(source) === undefined) {
      if (target === source) return new Proxy(source, this.#handler);
      return new Proxy(target, {
        ...this.#handler,
        get: (_, key, view) => this.#property(source, key, view),
      });
    }
    if (isTemporal(source)) return source;
    // Native functions accept no proxy of a date or a typed array, so the query gets a copy.
    const copy = copyLeaf(source, Object.getPrototypeOf(source));
    if (copy !== undefined) {
      this.#originals.set(copy, source);
      return copy;
    }
    return new Proxy(target, { ...this.#handler, get: (_, key, view) => this.#member(source, key, view) });
  }

  #property(source: object, key: string | symbol, view: unknown): unknown {
    if (key === SOURCE) return source;
    const value: unknown = Reflect.get(source, key, view);
    if (typeof value === 'function' && Array.isArray(source)) {
      if (value === Array.prototype.values) return () => mapped(source.values(), (item) => this.of(item));
      if (WHOLE_ARRAY_METHODS.has(value))
        return (...args: unknown[]) =>
          Reflect.apply(
            value,
            source.map((item) => this.of(item)),
            args,
          );
    }
    if (typeof value === 'function' && Object.hasOwn(source, key) && isBound(value)) return this.#refuseBound;
    // An inherited getter sees only views, so its result needs none.
    return isObject(value) && Object.hasOwn(source, key) ? this.of(value) : value;
  }

  /** The methods of a built-in class, such as a collection, must run on the object itself. Those of a subclass must not. */
  #member(source: object, key: string | symbol, view: unknown): unknown {
    if (!isBuiltInMember(source, key)) return this.#property(source, key, view);
    const member: unknown = Reflect.get(source, key);
    if (typeof member !== 'function' || key === 'constructor') return this.of(member);
    if (COLLECTION_WRITES.has(key)) return this.#refuse;
    return (...args: unknown[]) => {
      const result = Reflect.apply(
        member,
        source,
        args.map((arg) => this.#argument(key, arg)),
      );
      // A result such as that of `union` is a new set, which belongs to the query.
      if (source instanceof Set && result instanceof Set)
        return new Set(result.values().map((item) => this.of(item)));
      if (!(result instanceof Iterator)) return this.of(result);
      // Each entry is a new array, which belongs to the query.
      return member === Map.prototype.entries
        ? mapped(result, ([name, value]) => [this.of(name), this.of(value)])
        : mapped(result, (item) => this.of(item));
    };
  }

  /** Converts the argument of a set operation. A collection that the query has created holds views, instead of the stored objects. */
  #operand(value: unknown): unknown {
    const isOwn = sourceOf(value) === value && (value instanceof Set || value instanceof Map);
    return isOwn ? new Set(value.keys().map((key) => this.#stored(key))) : sourceOf(value);
  }

  #stored(value: unknown): unknown {
    return this.#originals.get(value) ?? sourceOf(value);
  }

  /** Converts an argument of such a method: keys must be the stored objects, and callbacks must receive views. */
  #argument(method: PropertyKey, value: unknown): unknown {
    if (SET_OPERATIONS.has(method)) return this.#operand(value);
    if (typeof value !== 'function' || method !== 'forEach') return this.#stored(value);
    return new Proxy(value as Method, {
      apply: (callback, self, args) =>
        Reflect.apply(
          callback,
          self,
          args.map((arg) => this.of(arg)),
        ),
    });
  }
}

/** Unlike `Iterator.prototype.map`, it lets the iterator of a collection continue after a loop has left it. */
function mapped<T>(items: Iterator<T>, convert: (item: T) => unknown): Iterator<unknown> {
  return Iterator.from({
    next: () => {
      const result = items.next();
      return result.done ? result : { done: false, value: convert(result.value) };
    },
    return: () => items.return?.() ?? { done: true, value: undefined },
  });
}

function isBuiltInMember(owner: object | null, key: string | symbol): boolean {
  if (owner === null) return false;
  return Object.hasOwn(owner, key) ? isNative(owner) : isBuiltInMember(Object.getPrototypeOf(owner), key);
}

/**
 * Returns the target for the proxy of an object, or undefined for a constant. That of a frozen object is a copy, because
 * the proxy would otherwise have to return the properties themselves, instead of their views.
 */
function targetOf(source: object): object | undefined {
  if (Object.isExtensible(source)) return source;
  if (keptTargets.has(source)) return keptTargets.get(source);
  if (!Object.isFrozen(source)) return source;
  const target = isConstant(source)
    ? undefined
    : Object.setPrototypeOf(
        Array.isArray(source) ? [...source] : { ...source },
        Object.getPrototypeOf(source),
      );
  if (Object.keys(source).length >= KEPT_COPY_PROPERTIES_MIN) keptTargets.set(source, target);
  return target;
}
