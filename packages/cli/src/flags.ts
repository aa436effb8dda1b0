import { type Command, Option } from 'commander';
import type { Options } from './command-spec.ts';
import { flagOf } from './commands/arguments.ts';
import { CommandFailure } from './failure.ts';

/** Flags that belong together, with their help texts, by the name of the option. */
export type Flags = Readonly<Record<string, readonly [flag: string, help: string]>>;

/** `needed` is the flag without which these have no meaning. */
export function addFlags(command: Command, flags: Flags, needed?: string): void {
  for (const [flag, help] of Object.values(flags)) {
    const option = new Option(flag, help);
    command.addOption(needed === undefined ? option : option.helpGroup(`With ${needed}:`));
  }
}

/** Fails if one of the flags is given. The message is the flag followed by `problem`. */
export function rejectFlags(options: Options, flags: Flags, problem: string): void {
  const given = Object.keys(flags).find((name) => options[name] !== undefined);
  if (given !== undefined) throw new CommandFailure(`${flagOf(given)} ${problem}`);
}
