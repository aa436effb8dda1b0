import {
  type ArityTable,
  checkOptions as check,
  checkNoSurplus as checkSurplus,
  limitArguments as limit,
  type OptionRules,
  type RulesFor,
} from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';

export { adviceByName, type OptionRules, type OptionTable, typeName } from '@flotilla/base';

/** Throws the client's error for an unknown option. Compiles only if the rules have all options of the type of `given`. */
export function checkOptions<T>(call: string, given: T, rules: RulesFor<T>): void {
  check(call, given, rules, InvalidArgumentError);
}

/** Makes the methods of `target` refuse surplus arguments with the client's error. */
export function limitArguments<T extends object>(target: T, table: NoInfer<ArityTable<T>>): void {
  limit(target, table, InvalidArgumentError);
}

/** Like `limitArguments`, for a function. The public signature omits `rest`. */
export function checkNoSurplus(call: string, arity: number, rest: readonly unknown[]): void {
  checkSurplus(call, arity, rest, InvalidArgumentError);
}

/** For a call without options that resembles one with options. The public signature omits the parameter. */
export function checkNoOptions(call: string, given: unknown, advice?: ReadonlyMap<string, string>): void {
  if (given !== undefined) checkOptions(call, given, { options: {}, ...(advice && { advice }) });
}

/** Copies the options that a table lists, and no others. Those that were omitted are undefined. */
export function listedOptions<T>(
  given: NoInfer<Partial<T>>,
  { options }: OptionRules<T>,
): { [Name in keyof T]: T[Name] | undefined } {
  const names = Object.keys(options) as (keyof T)[];
  return Object.fromEntries(names.map((name) => [name, given[name]])) as T;
}
