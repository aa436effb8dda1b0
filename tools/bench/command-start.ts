// Measures the CPU time of an installed `flotilla get`, relative to that of an empty Node process. Needs Linux.
//
//   npm run bench -- command-start [--rounds 5]
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../../test/support/process/cluster.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { flotillaManifest } from '../pack/manifests.ts';
import { bundleFlotilla } from '../pack/packages.ts';
import { median, positiveOption, printLine, readOptions } from './lib/program.ts';

const options = readOptions('Prints the CPU time of flotilla get and of an empty Node process.', {
  rounds: { fallback: '5', help: 'measurements of each program' },
});
/** The kernel reports CPU time in ticks, so one measurement has several runs. */
const RUNS = 10;
const TICK_MS = 10;

/** The least that any client of a store needs: the modules that `ws` loads, and one HTTP request. */
const NODE_ONLY = `
for (const name of ['crypto', 'https', 'zlib']) require(name);
require('http').get('http://' + process.env.FLOTILLA_ENDPOINTS + '/livez', () => process.exit());
`;

function childrenMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return TICK_MS * (Number(fields[13]) + Number(fields[14]));
}

try {
  const directory = temporaryDirectory();
  await bundleFlotilla(directory);
  const files = {
    'package.json': JSON.stringify(flotillaManifest()),
    'empty.cjs': '',
    'http.cjs': NODE_ONLY,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const cluster = await Cluster.start({ stores: 1 });
  await cluster.json(['put', 'greeting', 'hello']);
  // Variables such as NODE_OPTIONS would add to every program.
  const env = { FLOTILLA_ENDPOINTS: cluster.endpoints.join(','), TMPDIR: directory };
  const costMs = (args: readonly string[], runs: number): number => {
    const before = childrenMs();
    for (let run = 0; run < runs; run++) execFileSync(process.execPath, args, { cwd: directory, env });
    return (childrenMs() - before) / runs;
  };
  const programs = Object.entries({
    'empty Node process': ['empty.cjs'],
    "Node's network modules and one request": ['http.cjs'],
    'flotilla get': ['dist/bundle/esm/main.js', 'get', 'greeting'],
  });
  // The first run fills the compile cache.
  for (const [, args] of programs) costMs(args, 1);
  const rounds = Array.from({ length: positiveOption(options, 'rounds') }, () =>
    programs.map(([, args]) => costMs(args, RUNS)),
  );
  for (const [at, [name]] of programs.entries()) {
    const ms = median(rounds.map((costs) => costs[at] ?? 0));
    const ratio = median(rounds.map((costs) => (costs[at] ?? 0) / (costs[0] ?? 0)));
    printLine(`${name}: ${ms.toFixed(0)} ms of CPU, ratio ${ratio.toFixed(2)}`);
  }
} finally {
  await endAll();
  removeDirectories();
}
