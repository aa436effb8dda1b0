import { Command } from 'commander';
import { version } from '../version.ts';
import type { CommandSpec, Commands } from './command-spec.ts';
import { addFlags } from './flags.ts';
import { addGlobals } from './globals.ts';
import { commandHelp, fullHelp, overview } from './text/help.ts';
import { parseWords } from './words.ts';

/** Turns the command table into the parser's tree of commands. */

export interface CommandTree {
  readonly program: Command;
  readonly specs: ReadonlyMap<Command, CommandSpec>;
}

/** Returns `create` for `backup create --help` and for `help backup create`. */
function actionWord(program: Command, argv: readonly string[]): string | undefined {
  const { name, roles } = parseWords(program, argv);
  return argv.filter((_, at) => roles[at]?.kind === 'argument')[name === 'help' ? 1 : 0];
}

/**
 * Builds what is needed to parse `argv`: the command that it names, or else all commands. `invoked` starts each
 * example.
 */
export async function commandTree(
  { loadLikely, loadTable }: Commands,
  argv: readonly string[],
  invoked = 'flotilla',
): Promise<CommandTree> {
  const program = new Command('flotilla')
    .version(version, '--version', 'print the version')
    .helpOption('-h, --help', 'show the help of a command')
    .configureHelp({
      formatHelp: (program, help) => (argv.includes('--all') ? fullHelp : overview)(program, help, invoked),
    });
  addGlobals(program);
  const specs = new Map<Command, CommandSpec>();
  const add = async (spec: CommandSpec): Promise<void> => {
    const command = program.command(spec.usage).summary(spec.summary).description(spec.summary);
    addFlags(command, spec.flags);
    if (spec.passesFlagsOn) command.allowUnknownOption().helpOption(false);
    if (argv.includes(command.name())) await spec.prepare?.(command);
    command.configureHelp({
      formatHelp: (_, help) => commandHelp(command, spec, actionWord(program, argv), help, invoked),
    });
    specs.set(command, spec);
  };

  const { name } = parseWords(program, argv);
  const isNamed = ({ usage }: CommandSpec): boolean => usage.split(' ')[0] === name;
  const named =
    (await loadLikely(name)).find(isNamed) ??
    (await loadTable()).flatMap(({ commands }) => commands).find(isNamed);
  if (named !== undefined) await add(named);
  else {
    for (const { heading, commands } of await loadTable()) {
      program.commandsGroup(`${heading}:`);
      for (const spec of commands) await add(spec);
    }
    program.addHelpCommand(
      new Command('help')
        .arguments('[command] [action]')
        .description('show the options, input and examples of a command')
        .option('--all', 'describe every command and the global options'),
    );
  }
  return { program, specs };
}
