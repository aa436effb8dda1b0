// Runs one service on Flotilla, PostgreSQL and etcd. tools/bench/README.md describes the method.
//
//   npm run bench -- service [--subjects this:1,0.8.0:3,postgres] [--rows put,transfer,mix] [--data DIR]
import { withCleanUp } from '../lib/clean-up.ts';
import {
  countsOption,
  positiveOption,
  printLine,
  printTable,
  progress,
  readOptions,
  refuse,
} from '../lib/program.ts';
import { interleave, type Slice } from '../slices/interleave.ts';
import { rowsOption, sliceOptions, sliceSettingsOf } from '../slices/options.ts';
import { type Instance, startCopies } from '../slices/subject.ts';
import type { ServiceJob } from './processes.ts';
import { CLOSED_LOOP_TITLES, closedLoopRows, printMix } from './report.ts';
import { loadersOf, type Settings } from './subjects.ts';
import { CLOSED_LOOPS, HOT_ACCOUNTS, MIX_WARMUP_CALLERS, type Workload } from './workloads.ts';

const ROW_IDS = [...Object.keys(CLOSED_LOOPS), 'mix'];
/** The compiler counts calls, so the warm-up of the mix has its own rate, whatever `--rate` is. */
const MIX_WARMUP_RATE = 3_000;
/** A store that waited for the whole warm-up of another subject would shrink its heap. */
const MIX_WARMUP_SLICE_SECONDS = 2;

const options = readOptions(
  'Compares the first subject with the others on one service. Prints Markdown tables after each round.',
  {
    subjects: {
      fallback: 'this:1,this:3,postgres,etcd',
      help: 'any of postgres, postgres-interactive, etcd, CHECKOUT:GROUPS and CHECKOUT:GROUPS+archiver; a checkout is this, a release, a commit or a directory',
    },
    rows: { fallback: ROW_IDS.join(), help: 'rows to measure' },
    callers: { fallback: '32,1', help: 'callers of the closed loops, in all processes together' },
    processes: { fallback: '1,4', help: 'processes of the closed loops, if each gets a caller' },
    rate: { fallback: '1500', help: 'operations per second of the mix' },
    'mix-seconds': { fallback: '12', help: 'measured time of the mix per subject and round' },
    'mix-warmup': { fallback: '30', help: `seconds of the mix at ${MIX_WARMUP_RATE}/s before that` },
    customers: { fallback: '5000', help: 'customers, each with an account and 20 orders' },
    pool: { fallback: '32', help: 'most connections of one process to PostgreSQL' },
    ...sliceOptions,
    warmup: { fallback: '2', help: 'seconds of load before each row' },
  },
);
const ids = rowsOption(options.rows, ROW_IDS);
const loads = countsOption(options, 'callers').flatMap((callers) =>
  countsOption(options, 'processes').flatMap((processes) =>
    processes <= callers ? { callers, processes } : [],
  ),
);
if (loads.length === 0) refuse('--processes: each process needs one of the --callers');
const [rate, mixSeconds] = [positiveOption(options, 'rate'), positiveOption(options, 'mix-seconds')];
const mixWarmupSeconds = positiveOption(options, 'mix-warmup');
const customers = Math.ceil(positiveOption(options, 'customers'));
if (customers < HOT_ACCOUNTS) refuse(`--customers: choose at least ${HOT_ACCOUNTS}`);
const loaders = loadersOf(options.subjects.split(','));
const rows = Object.entries(CLOSED_LOOPS)
  .filter(([workload]) => ids.includes(workload))
  .flatMap(([workload, title]) =>
    loads.map((load) => ({ workload, title, ...load, results: [] as Slice[][][] })),
  );
const mixResults: Slice[][][] = [];
const settings: Settings = {
  customers,
  processes: Math.max(1, ...rows.map(({ processes }) => processes)),
  pool: Math.ceil(positiveOption(options, 'pool')),
  ...sliceSettingsOf(options),
};

/** Warms up, and then adds a round to the results of each subject. */
async function measure(
  instances: readonly Instance[],
  job: ServiceJob,
  round: number,
  results: Slice[][][],
): Promise<void> {
  await interleave(instances, { ...job, seconds: settings.warmupSeconds }, 1, round);
  for (const [at, slices] of (await interleave(instances, job, settings.slices, round)).entries())
    results[at] = [...(results[at] ?? []), slices];
}

async function measureMix(instances: readonly Instance[], round: number): Promise<void> {
  const job = { workload: 'mix' satisfies Workload, callers: MIX_WARMUP_CALLERS, operations: 0 };
  // The closed loop opens all connections. Its calls share batches, so it leaves much of a store's code uncompiled.
  await interleave(instances, { ...job, seconds: settings.warmupSeconds }, 1, round);
  progress('warming up the mix');
  const warmup = { ...job, rate: MIX_WARMUP_RATE, seconds: mixWarmupSeconds };
  await interleave(instances, warmup, Math.ceil(mixWarmupSeconds / MIX_WARMUP_SLICE_SECONDS), round);
  progress('measuring the mix');
  await measure(instances, { ...job, rate, seconds: mixSeconds }, round, mixResults);
}

await withCleanUp(async () => {
  const subjects = await Array.fromAsync(loaders, (load) => load(settings));
  if (options.prepare) return;
  const names = subjects.map(({ name }) => name);
  const cellsOf = ({ title, callers, processes, results }: (typeof rows)[number]): string[][] =>
    closedLoopRows(names, results).map((cells) => [title, `${callers}`, `${processes}`, ...cells]);
  for (let round = 0; round < settings.rounds; round++) {
    await using running = new AsyncDisposableStack();
    const instances = await startCopies(subjects, running, round);
    for (const row of rows) {
      const { workload, callers, processes } = row;
      await measure(
        instances,
        { workload, callers, processes, seconds: settings.seconds, operations: 0 },
        round,
        row.results,
      );
      for (const cells of cellsOf(row)) progress(`| ${cells.join(' | ')} |`);
    }
    if (ids.includes('mix')) await measureMix(instances, round);
    for (const { generator } of instances)
      await generator.run({ workload: 'verify' satisfies Workload, callers: 1, seconds: 0, operations: 1 });
    printLine(
      `Results up to round ${round + 1} of ${settings.rounds}, with correct sums of the balances and counters:\n`,
    );
    if (rows.length > 0) printTable(CLOSED_LOOP_TITLES, rows.flatMap(cellsOf));
    if (ids.includes('mix')) printMix(`Mix at ${rate}/s`, names, mixResults);
  }
});
