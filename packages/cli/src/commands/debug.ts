import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { bytesText } from '@flotilla/base';
import type { CommandSpec } from '../command-spec.ts';
import { gatherBundle } from '../debug/bundle.ts';
import { CommandFailure } from '../failure.ts';
import { configJson } from '../text/config.ts';
import { version } from '../version.ts';

/** Raised when a reader of older bundles could misunderstand new ones. */
const BUNDLE_FORMAT = 1;

/** `flotilla-debug-20260131T120000Z.json.gz` */
function usualName(atMs: number): string {
  return `flotilla-debug-${new Date(atMs).toISOString().replace(/[-:]|\.\d+/g, '')}.json.gz`;
}

export const debugCommand: CommandSpec = {
  usage: 'debug <what>',
  summary:
    'debug bundle: write what a maintainer would ask for into one file, without keys, values or secrets',
  examples: ['debug bundle', 'debug bundle --out trouble.json.gz'],
  options: (command) => {
    command.option(
      '--out <file>',
      'where to write it, or - to print it (default: a name with the time, in this folder)',
    );
  },
  async run({ output, globals, database }, [what], options) {
    if (what !== 'bundle') throw new CommandFailure(`"${what}" is not known here: write debug bundle`);
    // Not at the start of every command: `node:http` takes long to import.
    const { metricsPage } = await import('../debug/metrics-page.ts');
    const atMs = Date.now();
    const cluster = await database();
    const bundle = await gatherBundle({
      status: () => cluster.status(),
      moves: () => cluster.moves(true),
      config: async () => configJson(await cluster.config()),
      configs: (first) => cluster.configs(first),
      transitions: (store) => cluster.transitions(store),
      metrics: (address) => metricsPage(address, globals.access.tlsCa, globals.timeoutMs),
    });
    const head = {
      format: BUNDLE_FORMAT,
      madeAt: new Date(atMs).toISOString(),
      flotilla: version,
      node: process.version,
    };
    // One value a line where it matters, so that it can be read, searched and compared with plain tools.
    const text = `${JSON.stringify({ ...head, ...bundle }, undefined, 1)}\n`;
    const packed = await promisify(gzip)(text);
    const { missing } = bundle;
    if (options.out === '-') {
      for (const each of missing) output.note(`Missing: ${each}`);
      return output.write(packed);
    }
    const file = (options.out as string | undefined) ?? usualName(atMs);
    writeFileSync(file, packed, { mode: 0o600 });
    if (output.json) return output.value({ file, bytes: packed.length, missing });
    await output.line(`${file}, ${bytesText(packed.length)}, read with: gunzip -c ${file}`);
    await output.line(
      'It holds status and findings, moves, configs, and of each store its metrics and what its replicas became in Raft.',
    );
    await output.line('It names stores and addresses, and holds no keys, values or secrets.');
    for (const each of missing) await output.line(`Missing: ${each}`);
    await output.line('Stores keep no logs: add what they wrote to standard error.');
  },
};
