import { Command } from 'commander';
import type { CommandSpec, Commands } from './command-spec.ts';
import { addGlobals } from './globals.ts';
import { version } from './version.ts';
import { parseWords } from './words.ts';

/** Turns the command table into the parser's tree of commands. */

const EXIT_CODES =
  'Exit codes: 0 success, 1 usage error or request rejected, 2 cluster degraded, 3 unavailable.';

export interface CommandTree {
  readonly program: Command;
  readonly specs: ReadonlyMap<Command, CommandSpec>;
}

/**
 * Builds what is needed to parse `argv`: the command that it names, or else all commands. `invoked` starts each
 * example.
 */
export async function commandTree(
  { preloaded, loadTable }: Commands,
  argv: readonly string[],
  invoked = 'flotilla',
): Promise<CommandTree> {
  const program = new Command('flotilla')
    .description(
      'Flotilla: a sharded multi-Raft key-value store.\n\n' +
        'Keys are hashed to shards. Each shard belongs to a data group (a Raft group, identified by its gid), ' +
        'whose replicas run on stores (server processes). Group 0, the controller, holds the cluster config.',
    )
    .version(version, '--version', 'print the version')
    .configureHelp({ showGlobalOptions: true })
    .addHelpText('after', `\nExamples:\n  ${invoked} dev\n  ${invoked} put greeting hello\n\n${EXIT_CODES}`);
  addGlobals(program);
  const specs = new Map<Command, CommandSpec>();
  const add = async (spec: CommandSpec): Promise<void> => {
    const command = program.command(spec.usage).summary(spec.summary).description(spec.summary);
    spec.options?.(command);
    if (argv.includes(command.name())) await spec.prepare?.(command);
    const examples = spec.examples.map((example) => `  ${invoked} ${example}`).join('\n');
    command.addHelpText('after', `\nExamples:\n${examples}\n\n${EXIT_CODES}`);
    specs.set(command, spec);
  };

  const { name } = parseWords(program, argv);
  const isNamed = ({ usage }: CommandSpec): boolean => usage.split(' ')[0] === name;
  const named =
    preloaded.find(isNamed) ?? (await loadTable()).flatMap(({ commands }) => commands).find(isNamed);
  if (named !== undefined) await add(named);
  else {
    for (const { heading, commands } of await loadTable()) {
      program.commandsGroup(`${heading}:`);
      for (const spec of commands) await add(spec);
    }
    program.helpCommand('help [command]', 'show the options and examples of a command');
  }
  return { program, specs };
}
