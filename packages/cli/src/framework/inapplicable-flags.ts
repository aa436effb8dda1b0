import type { Command } from 'commander';
import type { CommandSpec, Inapplicable } from './command-spec.ts';
import { CommandFailure } from './failure.ts';
import type { Options } from './flags.ts';
import type { Environment } from './globals.ts';

/** Refuses the flags that a command would ignore. Variables and the flags of a shell are only defaults, so they are accepted. */

/** The variable in which a shell names the options that it passes to each command, also in a child process. */
export const SHELL_FLAGS = '_FLOTILLA_SHELL_FLAGS';

/** The global flags that select a cluster and connect to it. */
export const CONNECTION_FLAGS: readonly string[] = [
  'endpoints',
  'clusterId',
  'timeout',
  'read',
  'region',
  'tlsCa',
  'tlsCert',
  'tlsKey',
  'tlsPostQuantum',
  'tokenFile',
];

/** For a form of a command that works only on local files or a backup destination. */
export function offline(form: string): Inapplicable {
  return [CONNECTION_FLAGS, `to ${form}, which does not connect to a cluster`];
}

function rulesOf(spec: CommandSpec, name: string, args: readonly string[], options: Options): Inapplicable[] {
  const rules = spec.inapplicable?.(args, options).filter((rule) => rule !== false) ?? [];
  if (spec.takesReadLevel !== true) rules.push([['read'], `to ${name}`]);
  const action = spec.actions?.[args[0] ?? ''];
  if (action === undefined) return rules;
  const others = Object.values(spec.actions ?? {}).flatMap((each) => each.options);
  return [...rules, [others.filter((flag) => !action.options.includes(flag)), `to ${name} ${args[0]}`]];
}

export function rejectInapplicable(
  spec: CommandSpec,
  command: Command,
  args: readonly string[],
  options: Options,
  environment: Environment,
): void {
  const inherited = environment[SHELL_FLAGS]?.split(',') ?? [];
  const typed = [...command.options, ...(command.parent?.options ?? [])].filter((option) => {
    const name = option.attributeName();
    return command.getOptionValueSourceWithGlobals(name) === 'cli' && !inherited.includes(name);
  });
  for (const [names, where] of rulesOf(spec, command.name(), args, options)) {
    const flag = typed.find((option) => names.includes(option.attributeName()));
    if (flag !== undefined) throw new CommandFailure(`${flag.long} does not apply ${where}: omit it`);
  }
}
