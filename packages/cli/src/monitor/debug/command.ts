import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { formatBytes, quote, usingFile } from '@flotilla/base';
import { resolvePath } from '@flotilla/server/texts';
import { configHistory } from '../../cluster/config/history.ts';
import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { version } from '../../version.ts';
import { gatherBundle, withoutBoundaries } from './bundle.ts';

/** Incremented on incompatible changes. */
const BUNDLE_FORMAT = 1;

/** `flotilla-debug-20260131T120000Z.json.gz` */
function defaultFileName(atMs: number): string {
  return `flotilla-debug-${new Date(atMs).toISOString().replace(/[-:]|\.\d+/g, '')}.json.gz`;
}

export const debugCommand = defineCommand({
  usage: 'debug <what>',
  summary: 'bundle: collect diagnostics into one file, without keys, values or secrets',
  examples: ['debug bundle', 'debug bundle --out trouble.json.gz'],
  choices: ['bundle'],
  flags: {
    out: [
      '--out <file>',
      'output file, or - for standard output (default: a timestamped file in the current directory)',
    ],
  },
  async run({ output, globals, database }, [what], options) {
    if (what !== 'bundle') throw new CommandFailure(`unknown action ${quote(what)}: use debug bundle`);
    // Loaded lazily, because `node:http` is slow to import.
    const { metricsPage } = await import('./metrics-page.ts');
    const atMs = Date.now();
    const cluster = await database();
    const bundle = await gatherBundle({
      status: () => cluster.admin.status(),
      moves: () => cluster.admin.moves({ all: true }),
      config: async () => withoutBoundaries(await cluster.admin.config()),
      configs: (first) => configHistory(cluster.admin, first),
      transitions: (store) => cluster.admin.transitions(store),
      metrics: (address) =>
        metricsPage(address, globals.access.tlsCa, globals.timeoutMs, globals.access.tlsPostQuantum),
    });
    const head = {
      format: BUNDLE_FORMAT,
      madeAt: new Date(atMs).toISOString(),
      flotilla: version,
      node: process.version,
    };
    // One value per line, for grep and diff.
    const text = `${JSON.stringify({ ...head, ...bundle }, undefined, 1)}\n`;
    const packed = await promisify(gzip)(text);
    const { missing } = bundle;
    if (options.out === '-') {
      for (const each of missing) output.note(`Missing: ${each}`);
      return output.write(packed);
    }
    const file = options.out ?? defaultFileName(atMs);
    const path = resolvePath(file);
    usingFile(path, () => writeFileSync(path, packed, { mode: 0o600 }));
    if (output.json) return output.value({ file, bytes: packed.length, missing });
    await output.line(`${file}, ${formatBytes(packed.length)}, read with: gunzip -c ${file}`);
    await output.line(
      "The bundle contains status, findings, moves, configs, and each store's metrics and Raft role changes.",
    );
    await output.line('It includes store IDs and addresses, but no keys, values or secrets.');
    for (const each of missing) await output.line(`Missing: ${each}`);
    await output.line("Logs are not included: attach each store's standard error output.");
  },
});
