// Measures what operations on a prefix cost, by version and shard count. tools/bench/README.md describes the method.
//
//   npm run bench -- prefix [--rows transaction,watch,scan100,scan10] [--against 0.8.0] [--data DIR]
import { join } from 'node:path';
import { fillAndCompact } from '../compare/flotilla.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { loadOf } from '../lib/load.ts';
import { positiveOption, printTable, progress, readOptions, refuse } from '../lib/program.ts';
import { RELEASE } from '../lib/release.ts';
import {
  checkoutOf,
  DEFAULT_SHARDS,
  type FlotillaSetup,
  flotillaSubject,
  requireCheckout,
} from '../slices/flotilla.ts';
import { interleave, type Slice } from '../slices/interleave.ts';
import { comparisonCells, type Metric, rate, serverCpu } from '../slices/metrics.ts';
import { rowsOption, sliceOptions, sliceSettingsOf } from '../slices/options.ts';
import { type Subject, startCopies } from '../slices/subject.ts';
import { CALLERS, records, type Workload } from './workloads.ts';

interface Side {
  readonly title: string;
  /** The argument of `checkoutOf`. */
  readonly checkout: string;
  readonly shards: number;
}

interface Comparison {
  readonly title: string;
  readonly metric: Metric;
  readonly sides: readonly [measured: Side, reference: Side];
  readonly rows: readonly {
    readonly workload: Workload;
    readonly title: string;
    readonly warmupOperations: number;
  }[];
}

const options = readOptions('Measures what operations on a prefix cost. Prints Markdown tables.', {
  rows: { fallback: Object.keys(CALLERS).join(), help: 'rows to measure' },
  against: { fallback: RELEASE, help: 'release or installed checkout, for the rows transaction and watch' },
  keys: { fallback: '100000', help: 'stored records' },
  'used-keys': { fallback: '2000', help: 'records that the operations use, a multiple of 100' },
  ...sliceOptions,
});
const ids = rowsOption(options.rows, Object.keys(CALLERS));
const keys = Math.ceil(positiveOption(options, 'keys'));
const usedKeys = positiveOption(options, 'used-keys');
if (usedKeys % 100 !== 0 || usedKeys > keys) refuse('--used-keys: choose a multiple of 100, up to --keys');
requireCheckout(options.against);
const settings = sliceSettingsOf(options);

const comparisons: readonly Comparison[] = [
  {
    title: `CPU time of the stores, ${DEFAULT_SHARDS} shards`,
    metric: serverCpu,
    sides: [
      { title: 'Flotilla', checkout: 'this', shards: DEFAULT_SHARDS },
      { title: options.against, checkout: options.against, shards: DEFAULT_SHARDS },
    ],
    rows: [
      {
        workload: 'transaction',
        title: 'Transaction that scans 10 records and writes one',
        warmupOperations: usedKeys / 10,
      },
      { workload: 'watch', title: 'Starting and ending a watch', warmupOperations: 0 },
    ],
  },
  {
    title: 'Cached scans',
    metric: rate,
    sides: [
      { title: '1,024 shards', checkout: 'this', shards: 1_024 },
      { title: '64 shards', checkout: 'this', shards: 64 },
    ],
    // The warm-up scans each prefix ten times on average, which fills the range cache.
    rows: [
      { workload: 'scan100', title: '100 records', warmupOperations: usedKeys / 10 },
      { workload: 'scan10', title: '10 records', warmupOperations: usedKeys },
    ],
  },
];

function subjectOf({ checkout, shards }: Side): Promise<Subject> {
  const setup: FlotillaSetup = {
    shards,
    dataSet: `${records.name}-${keys}`,
    load: (cluster) => fillAndCompact(cluster, loadOf('put', 1, keys), records),
    script: join(import.meta.dirname, 'generator.ts'),
    scriptSettings: { usedKeys },
  };
  return flotillaSubject(checkoutOf(checkout, settings.data), setup, settings);
}

async function measure(
  { title, metric, sides, rows }: Comparison,
  subjects: readonly Subject[],
): Promise<void> {
  const results = rows.map((row) => ({ ...row, measured: [] as Slice[][], reference: [] as Slice[][] }));
  const cellsOf = (row: (typeof results)[number]): string[] => [
    row.title,
    ...comparisonCells(metric, row.measured, row.reference),
  ];
  for (let round = 0; round < settings.rounds; round++) {
    progress(`round ${round + 1} of ${settings.rounds}`);
    await using running = new AsyncDisposableStack();
    const instances = await startCopies(subjects, running, round);
    for (const row of results) {
      const job = {
        workload: row.workload,
        callers: CALLERS[row.workload],
        seconds: settings.seconds,
        operations: 0,
      };
      await interleave(
        instances,
        { ...job, seconds: settings.warmupSeconds, operations: row.warmupOperations },
        1,
        round,
      );
      const [measured = [], reference = []] = await interleave(instances, job, settings.slices, round);
      row.measured.push(measured);
      row.reference.push(reference);
      progress(`| ${cellsOf(row).join(' | ')} |`);
    }
  }
  printTable([title, ...sides.map((side) => side.title), 'Ratio'], results.map(cellsOf));
}

await withCleanUp(async () => {
  for (const comparison of comparisons) {
    const rows = comparison.rows.filter(({ workload }) => ids.includes(workload));
    if (rows.length === 0) continue;
    const subjects = await Array.fromAsync(comparison.sides, subjectOf);
    if (!options.prepare) await measure({ ...comparison, rows }, subjects);
  }
});
