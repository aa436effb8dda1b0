#!/usr/bin/env node
// The installed `flotilla` command. Runs the command line on this Node if it is new enough, otherwise on the pinned one.
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import manifest from '../../package.json' with { type: 'json' };
import { execNode, fail, ignoreUserSignals, inspectorFlags } from '../exec-node.mjs';

const pinned = manifest.devDependencies.node;
const wantedMajor = Number.parseInt(pinned, 10);
const main = new URL('main.js', import.meta.url);

async function pinnedNode(): Promise<string> {
  const { cachedNode } = await import('./node-cache.ts');
  try {
    return cachedNode(pinned, join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'flotilla'));
  } catch (error) {
    return fail(
      `error: flotilla needs Node.js ${wantedMajor}, and this is ${process.versions.node}: ` +
        `${(error as Error).message}\nInstall Node.js ${wantedMajor} or later and run the command again.`,
    );
  }
}

if (Number.parseInt(process.versions.node, 10) >= wantedMajor) await import(main.href);
else {
  ignoreUserSignals();
  execNode(await pinnedNode(), [...inspectorFlags, fileURLToPath(main), ...process.argv.slice(2)]);
}
