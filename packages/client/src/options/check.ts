import { formatChoices, nearest } from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';
import { warnOnce } from '../warnings.ts';

/**
 * Checks the options of a call, for callers without type checking. An option that could make the call read or
 * change the wrong data is an error. Any other unknown option causes one warning.
 */

export interface OptionRules {
  readonly names: readonly string[];
  /** Options that are on only if they are `true`, so any other truthy value is an error. */
  readonly booleans?: readonly string[];
  /** Advice by lower-case name, for unknown options that must not be ignored. */
  readonly harmful?: ReadonlyMap<string, string>;
  /** Advice by lower-case name, for unknown options that released programs may pass for another purpose. */
  readonly hints?: ReadonlyMap<string, string>;
  /** Options whose misspelling must not be ignored. */
  readonly essential?: readonly string[];
  /** Builds a correct call from a value that was passed instead of the options. If absent, the value is harmless. */
  readonly suggest?: (given: unknown) => string;
}

const WARNING_CODE = 'FLOTILLA_UNKNOWN_OPTION';

/** Builds a `harmful` or `hints` table from advice and the space-separated names that it applies to. */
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
  if (given instanceof Date) return 'a date';
  return typeof given === 'object' ? 'an object' : `a ${typeof given}`;
}

export function checkOptions(call: string, given: unknown, rules: OptionRules): void {
  const type = typeName(given);
  if (type !== 'an object') {
    const problem = `the options of ${call} must be an object, not ${type}`;
    if (rules.suggest !== undefined) throw new InvalidArgumentError(`${problem}: ${rules.suggest(given)}`);
    if (given === null) throw new InvalidArgumentError(`${problem}: omit them`);
    warnOnce(WARNING_CODE, `${problem}; they are ignored`);
    return;
  }
  const options = given as Readonly<Record<string, unknown>>;
  for (const name in options) {
    const value = options[name];
    if (value === undefined) continue;
    if (!rules.names.includes(name)) rejectOrWarn(call, name, value, rules);
    else if (value && value !== true && rules.booleans?.includes(name) === true) {
      throw new InvalidArgumentError(`${name} must be a boolean, not ${typeName(value)}: use ${name}: true`);
    }
  }
}

function rejectOrWarn(call: string, name: string, value: unknown, rules: OptionRules): void {
  const problem = `"${name}" is not an option of ${call}`;
  const meant = nearest(name, rules.names);
  const harm = rules.harmful?.get(name.toLowerCase());
  const advice =
    harm ??
    rules.hints?.get(name.toLowerCase()) ??
    (meant === undefined ? `use ${formatChoices(rules.names)}` : `did you mean "${meant}"?`);
  const isHarmful = harm !== undefined || (meant !== undefined && rules.essential?.includes(meant) === true);
  if (isHarmful && value !== false && value !== null) throw new InvalidArgumentError(`${problem}: ${advice}`);
  warnOnce(WARNING_CODE, `${problem} and is ignored: ${advice}`);
}
