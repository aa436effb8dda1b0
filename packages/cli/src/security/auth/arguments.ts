import { formatChoices, quote } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import { isGiven, type Options } from '../../framework/flags.ts';

/** Arguments that `user` and `role` share. */

export const actions = ['list', 'add', 'grant', 'revoke', 'remove'] as const;
export type Action = (typeof actions)[number];

/** Collects a repeatable option. */
export function repeated(value: string, earlier: readonly string[] = []): string[] {
  return [...earlier, value];
}

/** Collects a repeatable option whose values cannot contain commas, and may be separated by them. */
export function repeatedList(list: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...list.split(',').map((value) => value.trim())];
}

/**
 * Checks the action and the name of a user or role command. `grants` names the options that say what to grant or
 * revoke.
 */
export function checkAction(
  noun: 'user' | 'role',
  [given, name]: readonly [string, string?],
  options: Options,
  grants: readonly string[],
  choices: readonly string[] = actions,
): void {
  const action = actions.find((each) => each === given);
  if (action === undefined)
    throw new CommandFailure(`unknown action ${quote(given)}: use ${formatChoices(choices)}`);
  const command = `${noun} ${action}`;
  if ((action === 'list') !== (name === undefined))
    throw new CommandFailure(
      action === 'list' ? `${command} takes no name` : `${command} needs the name of a ${noun}`,
    );
  const hasGrants = grants.some((option) => isGiven(options, option));
  if (hasGrants && (action === 'list' || action === 'remove'))
    throw new CommandFailure(`${command} takes no grants: to take one away, use ${noun} revoke`);
  if (!hasGrants && (action === 'grant' || action === 'revoke'))
    throw new CommandFailure(`${command} needs something to ${action}: see flotilla ${noun} --help`);
}
