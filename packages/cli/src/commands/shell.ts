import type { CommandSpec } from '../command-spec.ts';

export const shellCommand: CommandSpec = {
  usage: 'shell',
  summary: 'run commands on one connection, with history and completion, or from standard input',
  examples: ['shell', 'shell --json < commands.txt'],
  input: ['One command per line. Quotes, backslashes and # work as in a POSIX shell.'],
  options: (command) => {
    command
      .option('--no-history', 'do not read or write the history file')
      .option('--continue-on-error', 'without a terminal: run the remaining lines after a command fails');
  },
  async run(context, _args, options) {
    const { runShell } = await import('../shell/run-shell.ts');
    await runShell(context, options);
  },
};
