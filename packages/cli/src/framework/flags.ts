import { type Command, Option } from 'commander';
import { flagOf, type Parser } from './arguments.ts';
import { CommandFailure } from './failure.ts';

/** Declarations of flags. One table gives the parser, the help and the types of the values. */

interface FlagSettings {
  /** Converts a single value before the command runs. Without it, the command receives the text. */
  readonly parse?: Parser<unknown>;
  /** As a user would type it. The help shows it. */
  readonly default?: string;
  readonly choices?: readonly string[];
  /** Makes the flag repeatable. */
  readonly collect?: (text: string, earlier: string[] | undefined) => string[];
  /** The name of an option that cannot be given with this one. */
  readonly conflicts?: string;
  readonly hidden?: boolean;
  /** The heading under which the help lists the flag. */
  readonly heading?: string;
}

type Flag = readonly [syntax: string, help: string, settings?: FlagSettings];

/** Flags by the names of their options: `keepFor` for `--keep-for <time>`, and `wait` for `--no-wait`. */
export type Flags = Readonly<Record<string, Flag>>;

type WithSyntax<Syntax> = readonly [Syntax, ...unknown[]];
type WithSettings<Settings> = readonly [string, string, Settings];

type ValueOf<F> =
  F extends WithSettings<{ parse: Parser<infer Value> } | { choices: readonly (infer Value)[] }>
    ? Value
    : F extends WithSettings<{ collect: unknown }> | WithSyntax<`${string}...>`>
      ? string[]
      : F extends WithSyntax<`${string}>`>
        ? string
        : boolean;

/** A switch is always true or false. A flag with a value may be absent, unless it has a default. */
type MayBeAbsent<F> =
  F extends WithSettings<{ default: string }> ? false : F extends WithSyntax<`${string}>`> ? true : false;

/** The values that a command receives for its flags. */
export type OptionsOf<F extends Flags> = {
  readonly [Name in keyof F as MayBeAbsent<F[Name]> extends true ? never : Name]: ValueOf<F[Name]>;
} & {
  readonly [Name in keyof F as MayBeAbsent<F[Name]> extends true ? Name : never]?: ValueOf<F[Name]>;
};

/** The options of any command, for code that does not know the declaration. */
export type Options = Readonly<Record<string, unknown>>;

/** Lists the flags in the help under `needed`, the flag without which they have no meaning. */
export function needing<F extends Flags>(needed: string, flags: F): F {
  const heading = `With ${needed}:`;
  return Object.fromEntries(
    Object.entries(flags).map(([name, [syntax, help, settings]]): [string, Flag] => [
      name,
      [syntax, help, { ...settings, heading }],
    ]),
  ) as F;
}

export function addFlags(command: Command, flags: Flags = {}): void {
  for (const [name, [syntax, help, settings = {}]] of Object.entries(flags)) {
    const option = new Option(syntax, help).default(settings.default).hideHelp(settings.hidden ?? false);
    if (option.attributeName() !== name)
      throw new Error(`${syntax} is declared as ${name}: name it ${option.attributeName()}`);
    if (settings.choices) option.choices(settings.choices);
    if (settings.collect) option.argParser(settings.collect);
    if (settings.conflicts) option.conflicts(settings.conflicts);
    if (settings.heading) option.helpGroup(settings.heading);
    command.addOption(option);
  }
}

/** Converts the texts that Commander has collected to the values that {@link OptionsOf} describes. */
export function parseFlags(given: Options, flags: Flags = {}): Options {
  const options = { ...given };
  for (const [name, [syntax, , settings]] of Object.entries(flags)) {
    const text = options[name];
    if (!syntax.endsWith('>')) options[name] = text ?? false;
    else if (typeof text === 'string' && settings?.parse) options[name] = settings.parse(text, flagOf(name));
  }
  return options;
}

/** Whether a switch is on, or a flag has a value other than `false`. */
export function isGiven(options: Options, name: string): boolean {
  return options[name] !== undefined && options[name] !== false;
}

/** Returns the values of those of `flags` that are given. A flag that is added to the table cannot be left out. */
export function givenOptions<F extends Flags>(
  options: NoInfer<OptionsOf<F>>,
  flags: F,
): { readonly [Name in keyof F]?: ValueOf<F[Name]> } {
  const given = Object.entries(options).filter(([name]) => name in flags && isGiven(options, name));
  return Object.fromEntries(given) as { [Name in keyof F]?: ValueOf<F[Name]> };
}

/** Fails if one of the flags is given. The message is the flag followed by `problem`. */
export function rejectFlags(options: Options, flags: Flags, problem: string): void {
  const given = Object.keys(flags).find((name) => isGiven(options, name));
  if (given !== undefined) throw new CommandFailure(`${flagOf(given)} ${problem}`);
}
