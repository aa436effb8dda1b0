import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeInvocation, runInPlace } from '../child-command.ts';
import type { CommandSpec } from '../command-spec.ts';
import { CommandFailure, QuietExit } from '../failure.ts';
import { version } from '../version.ts';

/** The simulator is a program of its own, so that nothing of a real process is loaded next to virtual time. */
function simulator(): string {
  const entry = import.meta.resolve('@flotilla/testkit');
  const folder = dirname(fileURLToPath(entry));
  const script = ['sim-main.ts', 'sim-main.js'].map((name) => join(folder, name)).find(existsSync);
  if (script !== undefined) return script;
  throw new CommandFailure(`flotilla ${version} comes without a simulator: use a checkout of the sources`);
}

export const simCommand: CommandSpec = {
  usage: 'sim [args...]',
  summary: 'run a whole cluster on virtual time with faults; a failure prints the command that replays it',
  examples: ['sim --seed 7', 'sim --seeds 100 --seconds 30'],
  options: (command) => {
    command.allowUnknownOption().passThroughOptions(false).helpOption(false);
  },
  async run({ output }, args) {
    // Every command takes this flag, so it was taken out of what is passed on.
    const flags = output.json ? ['--json'] : [];
    const { code = 1 } = await runInPlace(nodeInvocation(simulator(), [...args, ...flags]));
    if (code !== 0) throw new QuietExit(code as 1);
  },
};
