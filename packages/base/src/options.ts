import { must } from './assert.ts';
import { UsageError } from './errors.ts';
import { formatChoices } from './format.ts';
import { quote } from './quote.ts';
import { nearest } from './spelling.ts';

/** Checks the options of every public call, for callers without type checking. No option is ever ignored. */

/** A `boolean` option is on only if it is `true`, so any other truthy value is an error. */
type OptionKind = 'value' | 'boolean';

/** Like `keyof`, but for a union it includes the names that only some members have. */
type NameOf<T> = T extends unknown ? keyof T : never;

/** Has a row for each option of `T`, so a new option does not compile without one. Messages list them in this order. */
export type OptionTable<T> = Readonly<Record<NameOf<T>, OptionKind>>;

export interface OptionRules<T> extends Advice {
  readonly options: OptionTable<T>;
}

interface Advice {
  /** What to do in place of an unknown option, by its lower-case name. */
  readonly advice?: ReadonlyMap<string, string>;
  /** Builds a correct call from a value that was passed instead of the options. */
  readonly suggest?: (given: unknown) => string;
}

/** The rules of any call. */
type AnyRules = Advice & { readonly options: Readonly<Record<string, OptionKind>> };

/** Rules that have at least the options of `T`. */
export type RulesFor<T> = AnyRules & { readonly options: NoInfer<OptionTable<T>> };

/** Builds an `advice` table from texts and the space-separated names that each applies to. */
export function adviceByName(groups: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(groups).flatMap(([advice, names]) =>
      names.split(' ').map((name) => [name.toLowerCase(), advice] as const),
    ),
  );
}

export function typeName(given: unknown): string {
  if (given === null || given === undefined) return String(given);
  if (Array.isArray(given)) return 'an array';
  if (ArrayBuffer.isView(given)) return 'bytes';
  if (given instanceof RegExp) return 'a regular expression';
  // oxlint-disable-next-line no-restricted-globals -- The class is only compared.
  if (given instanceof Date) return 'a date';
  return typeof given === 'object' ? 'an object' : `a ${typeof given}`;
}

/** Throws for an unknown option even if it is undefined, because a misspelled bound or condition must not widen a call. */
export function checkOptions<T>(
  call: string,
  given: T,
  rules: RulesFor<T>,
  Failure: new (message: string) => Error = UsageError,
): void {
  const type = typeName(given);
  if (type !== 'an object') {
    const advice = rules.suggest?.(given) ?? 'omit this argument';
    throw new Failure(`the options of ${call} must be an object, not ${type}: ${advice}`);
  }
  const options = given as Readonly<Record<string, unknown>>;
  for (const name in options) {
    if (!Object.hasOwn(rules.options, name))
      throw new Failure(`${quote(name)} is not an option of ${call}: ${adviceFor(name, rules)}`);
    const value = options[name];
    if (value && value !== true && rules.options[name] === 'boolean')
      throw new Failure(`${name} must be a boolean, not ${typeName(value)}: use ${name}: true`);
  }
}

function adviceFor(name: string, { options, advice }: AnyRules): string {
  const given = advice?.get(name.toLowerCase());
  if (given !== undefined) return given;
  const names = Object.keys(options);
  if (names.length === 0) return 'it has no options';
  const meant = nearest(name, names);
  return meant === undefined ? `use ${formatChoices(names)}` : `did you mean ${quote(meant)}?`;
}

type Method = (...args: never[]) => unknown;

/** For each method of `T` whose result is a promise, or else for each other one, the number of its parameters. */
type Arities<T, IsAsync extends boolean> = {
  readonly [Name in keyof T & string as T[Name] extends Method
    ? (ReturnType<T[Name]> extends Promise<unknown> ? true : false) extends IsAsync
      ? Name
      : never
    : never]: T[Name] extends (...args: infer Args) => unknown ? Required<Args>['length'] : never;
};

/** Has a row for each method of `T`, so a new method or parameter does not compile without one. */
export interface ArityTable<T> {
  readonly async: Arities<T, true>;
  readonly sync: Arities<T, false>;
}

/** Makes the methods of `target` refuse surplus arguments. They remain usable as the callbacks of `map` and `forEach`. */
export function limitArguments<T extends object>(
  target: T,
  table: NoInfer<ArityTable<T>>,
  Failure: new (message: string) => Error = UsageError,
): void {
  const methods = target as Record<string, (...args: unknown[]) => unknown>;
  for (const kind of ['async', 'sync'] as const) {
    for (const [name, arity] of Object.entries<number>(table[kind])) {
      const method = must(methods[name], 'a method');
      methods[name] = function (this: unknown, ...args: unknown[]): unknown {
        if (isIteration(args)) args.length -= 2;
        if (args.length <= arity || !isSurplus(arity, args.slice(arity))) return method.apply(this, args);
        const error = new Failure(surplusText(name, arity));
        if (kind === 'async') return Promise.reject(error);
        throw error;
      };
    }
  }
}

/** For a function, which collects the arguments beyond its `arity` in `rest`. */
export function checkNoSurplus(
  call: string,
  arity: number,
  rest: readonly unknown[],
  Failure: new (message: string) => Error = UsageError,
): void {
  const isCallback = rest.length === 2 && typeof rest[0] === 'number' && Array.isArray(rest[1]);
  if (!isCallback && isSurplus(arity, rest)) throw new Failure(surplusText(call, arity));
}

/** Whether the last two arguments are those that an array or a set passes to a callback after the element. */
function isIteration(args: readonly unknown[]): boolean {
  if (args.length < 3) return false;
  const [element, index, collection] = [args.at(-3), args.at(-2), args.at(-1)];
  if (Array.isArray(collection)) return typeof index === 'number' && collection[index] === element;
  return collection instanceof Set && index === element && collection.has(element);
}

/** Empty options ask for nothing. A call without parameters can be a listener, so it refuses only what has the form of options. */
function isSurplus(arity: number, rest: readonly unknown[]): boolean {
  return rest.some((given) =>
    (given as object | undefined)?.constructor === Object
      ? Object.keys(given as object).length > 0
      : arity > 0 && given !== undefined,
  );
}

function surplusText(call: string, arity: number): string {
  const advice =
    arity === 0
      ? 'it has no options'
      : `it takes at most ${arity}; if it has options, pass them in one object`;
  return `too many arguments for ${call}: ${advice}`;
}
