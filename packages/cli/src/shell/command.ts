import { defineCommand } from '../framework/command-spec.ts';
import { shellFlags } from './flags.ts';

export const shellCommand = defineCommand({
  usage: 'shell',
  summary: 'run commands on one connection, at a prompt or from standard input',
  examples: ['shell', 'shell --json < commands.txt'],
  input: ['One command per line. Quotes, backslashes and # work as in a POSIX shell.'],
  flags: shellFlags,
  takesReadLevel: true,
  async run(context, _args, options) {
    const { runShell } = await import('./run-shell.ts');
    await runShell(context, options);
  },
});
