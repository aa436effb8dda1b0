import { collectCommands } from './commands.ts';
import { collectExports } from './exports.ts';
import { collectServers } from './servers.ts';
import type { Surface } from './surface.ts';

/** Lists the public names of the working tree. The caller must end the processes and remove the directories. */
export async function collectSurface(): Promise<Surface> {
  return new Map([...collectExports(), ...(await collectCommands()), ...(await collectServers())]);
}
