// Compares Flotilla with etcd on the YCSB core workloads, with one caller per client. tools/bench/README.md describes the method.
//
//   npm run bench:ycsb -- [--rows a,put,writer] [--rounds 3] [--plot FILE.svg] [--reference CHECKOUT]
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { Checkout, workingTree } from '../../../test/support/process/checkout.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { outputOf } from '../lib/external.ts';
import type { Measurement } from '../lib/load.ts';
import { positiveOption, progress, readOptions, refuse } from '../lib/program.ts';
import { rounded } from '../lib/ratios.ts';
import { etcdSystem } from './etcd.ts';
import { flotillaSystem } from './flotilla.ts';
import { type CaseName, executionOrder, isYcsb, type Plan, type System, workloadNames } from './plan.ts';
import { type Pair, printTwoClients, printWorkloads, type Results, workloadsSvg } from './report.ts';
import { traceOf } from './trace.ts';

const ROWS = [...Object.keys(workloadNames), 'writer', 'light'];
/** Excludes the simultaneous start of all callers. */
const RAMP_SECONDS = 0.2;
const REQUESTS_PER_KEY = 2;
const TRACE_LENGTH_MAX = 1_000_000;

const options = readOptions(
  'Compares Flotilla with etcd on the YCSB core workloads. Prints Markdown tables after each round.',
  {
    rows: { fallback: ROWS.join(), help: 'rows to measure' },
    rounds: { fallback: '3', help: 'measurements of each row' },
    seconds: { fallback: '3', help: 'duration of a measurement' },
    'warmup-ops': { fallback: '20000', help: 'operations before it; a tenth as many for e' },
    keys: { fallback: '100000', help: 'stored records' },
    connections: { fallback: '64', help: 'clients, each with one caller' },
    reference: { fallback: '', help: 'installed checkout of Flotilla to compare with, instead of etcd' },
    plot: { fallback: '', help: 'SVG file for the rates' },
  },
);
const count = (name: keyof typeof options): number => Math.ceil(positiveOption(options, name));
const rows = options.rows.split(',');
const unknown = rows.find((row) => !ROWS.includes(row));
if (unknown !== undefined) refuse(`--rows: there is no row "${unknown}": choose from ${ROWS.join(', ')}`);
if (options.reference !== '' && !existsSync(join(options.reference, 'node_modules/node')))
  refuse(
    `--reference: ${options.reference} is not an installed checkout: run "npm run flotilla -- --version" in it`,
  );
if (!existsSync(dirname(options.plot))) refuse(`--plot: create the directory ${dirname(options.plot)} first`);
const roundCount = count('rounds');
const plan: Plan = {
  workloads: executionOrder.filter((each) => rows.includes(each)),
  writer: rows.includes('writer'),
  light: rows.includes('light'),
  keys: count('keys'),
  connections: count('connections'),
  warmupOperations: count('warmup-ops'),
  timing: { warmupSeconds: RAMP_SECONDS, seconds: positiveOption(options, 'seconds') },
  traceFile: (letter) => join(traces, `${letter}.json`),
};
if (options.plot !== '' && plan.workloads.length === 0)
  refuse('--plot needs a row other than writer and light');
const traces = temporaryDirectory();

function writeTraces(): void {
  const length = Math.min(REQUESTS_PER_KEY * plan.keys, TRACE_LENGTH_MAX);
  for (const letter of plan.workloads.filter(isYcsb))
    writeFileSync(
      plan.traceFile(letter),
      JSON.stringify(traceOf(letter, plan.keys, length, letter.charCodeAt(0))),
    );
}

async function chooseSystems(): Promise<System[]> {
  const ours = flotillaSystem('Flotilla', workingTree, plan);
  if (options.reference === '') return plan.workloads.length === 0 ? [ours] : [ours, await etcdSystem(plan)];
  const root = resolve(options.reference);
  return [ours, flotillaSystem(basename(root), new Checkout(basename(root), root), plan)];
}

/** Starts from a copy of the loaded data, so that every round measures a restarted cluster with the same contents. */
async function measure(system: System, loaded: string): Promise<Results> {
  const directory = temporaryDirectory();
  cpSync(loaded, directory, { recursive: true });
  // Otherwise the kernel would write the copy during a measurement.
  await outputOf('sync', []);
  const results = new Map<CaseName, Measurement>();
  await system.measure(directory, (name, found) => {
    results.set(name, found);
    const [rate, p50, p99] = [found.opsPerSecond, found.p50Ms, found.p99Ms].map(rounded);
    progress(`  ${system.name}, ${name}: ${rate}/s, p50 ${p50} ms, p99 ${p99} ms`);
  });
  rmSync(directory, { recursive: true });
  return results;
}

await withCleanUp(async () => {
  const runs = (await chooseSystems()).map((system) => ({
    system,
    loaded: temporaryDirectory(),
    rounds: [] as Results[],
  }));
  const names = runs.map(({ system }) => system.name);
  writeTraces();
  for (const { system, loaded } of runs) {
    progress(`loading ${system.name}`);
    await system.load(loaded);
  }
  const pairs: Pair<Results>[] = [];
  for (let round = 0; round < roundCount; round++) {
    progress(`round ${round + 1} of ${roundCount}`);
    for (const { system, loaded, rounds } of round % 2 === 0 ? runs : runs.toReversed())
      rounds.push(await measure(system, loaded));
    const [ours, reference] = runs.map(({ rounds }) => rounds[round]);
    if (ours !== undefined && reference !== undefined) pairs.push([ours, reference]);
    printWorkloads(plan, names, pairs);
    for (const { system, rounds } of runs) printTwoClients(system.name, rounds);
    if (options.plot !== '') writeFileSync(options.plot, workloadsSvg(plan, names, pairs));
  }
});
