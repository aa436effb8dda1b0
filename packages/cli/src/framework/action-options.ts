import { flagOf } from './arguments.ts';
import type { ActionSpec } from './command-spec.ts';
import { CommandFailure } from './failure.ts';
import { isGiven, type Options } from './flags.ts';

/** Fails if an option of another action of the command is given. Every action accepts those in `shared`. */
export function rejectOtherOptions(
  command: string,
  actions: Readonly<Record<string, ActionSpec>>,
  action: string,
  options: Options,
  shared: readonly string[] = [],
): void {
  const own = [...(actions[action]?.options ?? []), ...shared];
  for (const [other, { options: names }] of Object.entries(actions)) {
    const given = names.find((name) => isGiven(options, name) && !own.includes(name));
    if (given !== undefined)
      throw new CommandFailure(
        `${flagOf(given)} is an option of ${command} ${other}, not of ${command} ${action}`,
      );
  }
}
