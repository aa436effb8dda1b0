import { UsageError } from '@flotilla/base';
import { copyData, isConstant, isObject, SOURCE, sourceOf } from './copy.ts';

type Method = (...args: unknown[]) => unknown;

const COLLECTION_WRITES: ReadonlySet<unknown> = new Set([
  'add',
  'clear',
  'delete',
  'getOrInsert',
  'getOrInsertComputed',
  'set',
]);
/** In the source of a class whose methods fail on a proxy. */
const USES_PRIVATE_STATE = /\.#|\[native code\]/;

const privacyByPrototype = new WeakMap<object, boolean>();

/** Returns an object in memory as one query sees it: writes throw. The cost depends only on what the query reads. */
export function readOnlyView(state: unknown): unknown {
  return new Views().of(state);
}

/** The views of one query. An object has one view, so comparisons within the state work. */
class Views {
  readonly #views = new Map<object, object>();
  /** By the views that are copies, or proxies of copies. */
  readonly #originals = new Map<unknown, object>();
  readonly #handler: ProxyHandler<object> = {
    ...REFUSALS,
    get: (target, key, view) => {
      if (key === SOURCE) return target;
      // An inherited getter sees only views, so its result needs none.
      return Object.hasOwn(target, key)
        ? this.of(Reflect.get(target, key, view))
        : Reflect.get(target, key, view);
    },
  };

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
    if (sourceOf(source) !== source || this.#originals.has(source) || isConstant(source)) return source;
    const prototype = Object.getPrototypeOf(source);
    if (Array.isArray(source) || !hasPrivateState(prototype)) {
      const target = unfrozen(source);
      const view = new Proxy(target, this.#handler);
      if (target !== source) this.#originals.set(view, source);
      return view;
    }
    // Native functions accept no proxy of a date or a typed array, so the query gets a copy.
    const copy = source instanceof Map || source instanceof Set ? source : copyData(source);
    if (copy !== source) {
      this.#originals.set(copy, source);
      return copy;
    }
    return new Proxy(unfrozen(source), { ...REFUSALS, get: (_, key) => this.#member(source, key) });
  }

  /** The methods of a collection, or of a class with private fields, must run on the object itself. */
  #member(source: object, key: string | symbol): unknown {
    if (key === SOURCE) return source;
    const member: unknown = Reflect.get(source, key);
    if (typeof member !== 'function' || key === 'constructor') return this.of(member);
    if ((source instanceof Map || source instanceof Set) && COLLECTION_WRITES.has(key)) return refuse;
    return (...args: unknown[]) => {
      const result = Reflect.apply(
        member,
        source,
        args.map((arg) => this.#argument(arg)),
      );
      if (!(result instanceof Iterator)) return this.of(result);
      // Each entry is a new array, which belongs to the query.
      return member === Map.prototype.entries
        ? result.map(([name, value]) => [this.of(name), this.of(value)])
        : result.map((item) => this.of(item));
    };
  }

  /** Converts an argument of such a method: keys must be the stored objects, and callbacks must receive views. */
  #argument(value: unknown): unknown {
    if (typeof value !== 'function') return this.#originals.get(value) ?? sourceOf(value);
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

function refuse(): never {
  throw new UsageError(
    'a query cannot change the state: work on a copy, as with toSorted instead of sort, or change it in apply',
  );
}

const REFUSALS: ProxyHandler<object> = {
  set: refuse,
  defineProperty: refuse,
  deleteProperty: refuse,
  setPrototypeOf: refuse,
  preventExtensions: refuse,
};

/** Whether a class, or one that it extends, is built in or has private fields. */
function hasPrivateState(prototype: object | null): boolean {
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  return privacyByPrototype.getOrInsertComputed(
    prototype,
    () =>
      (Object.hasOwn(prototype, 'constructor') && USES_PRIVATE_STATE.test(String(prototype.constructor))) ||
      hasPrivateState(Object.getPrototypeOf(prototype)),
  );
}

/** A proxy of a frozen object would have to return its properties themselves, instead of their views. */
function unfrozen(source: object): object {
  if (!Object.isFrozen(source)) return source;
  return Object.setPrototypeOf(
    Array.isArray(source) ? [...source] : { ...source },
    Object.getPrototypeOf(source),
  );
}
