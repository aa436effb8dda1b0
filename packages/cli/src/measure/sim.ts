import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeInvocation, runInForeground } from '../child-command.ts';
import { defineCommand } from '../framework/command-spec.ts';
import { CommandFailure, QuietExit } from '../framework/failure.ts';
import { offline } from '../framework/inapplicable-flags.ts';
import { version } from '../version.ts';

/**
 * Returns the simulator's entry script. It runs in a separate process to keep real I/O away from virtual
 * time.
 */
function simulator(): string {
  const entry = import.meta.resolve('@flotilla/testkit');
  const folder = dirname(fileURLToPath(entry));
  const script = ['sim-main.ts', 'sim-main.js'].map((name) => join(folder, name)).find(existsSync);
  if (script !== undefined) return script;
  throw new CommandFailure(`flotilla ${version} does not include the simulator: use a source checkout`);
}

export const simCommand = defineCommand({
  usage: 'sim [args...]',
  summary: 'simulate a cluster with fault injection; a failure prints the command to replay it',
  examples: ['sim --seed 7', 'sim --seeds 100 --seconds 30'],
  passesFlagsOn: true,
  inapplicable: () => [offline('sim')],
  async run({ output }, args) {
    // Commander consumed --json as a global flag, so add it back.
    const flags = output.json ? ['--json'] : [];
    const { code } = await runInForeground(nodeInvocation(simulator(), [...args, ...flags]));
    if (code !== 0) throw new QuietExit(code as 1);
  },
});
