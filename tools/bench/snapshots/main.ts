// Measures scans of a snapshot, and what snapshots cost writers. tools/bench/README.md describes the method.
//
//   npm run bench -- snapshots [--rows scan,open,loop,unused] [--keys 1000000] [--against COMMIT] [--data DIR]
import { join } from 'node:path';
import { formatCount } from '../../../packages/base/src/index.ts';
import { fillAndCompact, type LocalCluster } from '../compare/flotilla.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { loadOf } from '../lib/load.ts';
import { countsOption, positiveOption, printTable, progress, readOptions, refuse } from '../lib/program.ts';
import { rounded } from '../lib/ratios.ts';
import {
  checkoutOf,
  clientSettingsOf,
  DEFAULT_SHARDS,
  type FlotillaSetup,
  flotillaSubject,
  requireCheckout,
} from '../slices/flotilla.ts';
import { type Job, LoadGenerator } from '../slices/generator.ts';
import { interleave, type Slice } from '../slices/interleave.ts';
import { comparisonCells, type Metric, p99Cell, type Rounds } from '../slices/metrics.ts';
import { rowsOption, sliceOptions, sliceSettingsOf } from '../slices/options.ts';
import { figureOf, type Observation } from '../slices/statistics.ts';
import { type Instance, type Subject, startCopies } from '../slices/subject.ts';
import { scanning, withLoopingReaders, withOpenSnapshot } from './variants.ts';
import { records, type WorkloadSettings } from './workloads.ts';

const ROWS = ['scan', 'open', 'loop', 'unused'];
const GENERATOR = join(import.meta.dirname, 'generator.ts');
/** The parent of the commit that added `db.snapshot`. */
const BEFORE_SNAPSHOTS = 'ed3e26b4';

const options = readOptions(
  'Measures scans of a snapshot, and puts beside snapshots. Prints a Markdown table.',
  {
    rows: { fallback: ROWS.join(), help: 'rows to measure' },
    keys: { fallback: '1000000', help: 'stored records' },
    'written-keys': { fallback: '100000', help: 'records that the writers overwrite' },
    scans: { fallback: '4', help: 'measured scans of each kind' },
    writers: { fallback: '8', help: 'clients that write' },
    callers: { fallback: '64', help: 'callers of all writers together' },
    readers: { fallback: '1,8', help: 'numbers of readers in the row loop, at most 16' },
    against: {
      fallback: BEFORE_SNAPSHOTS,
      help: 'commit, release or installed checkout, for the row unused',
    },
    ...sliceOptions,
    rounds: { fallback: '3', help: 'rounds of puts; the row unused starts new clusters for each' },
    warmup: { fallback: '3', help: 'seconds of puts before the first slice of each case' },
  },
);
const rows = rowsOption(options.rows, ROWS);
const countOf = (name: 'keys' | 'written-keys' | 'scans' | 'writers' | 'callers'): number =>
  Math.ceil(positiveOption(options, name));
const [keys, scans, clients] = [countOf('keys'), countOf('scans'), countOf('writers')];
const writtenKeys = Math.min(keys, countOf('written-keys'));
const readerCounts = countsOption(options, 'readers');
if (scans < 2) refuse('--scans: an interval needs at least 2');
requireCheckout(options.against);
const settings = sliceSettingsOf(options);
const puts: Job = { workload: 'put', callers: countOf('callers'), seconds: settings.seconds, operations: 0 };
const warmup: Job = { ...puts, seconds: settings.warmupSeconds };

/** Omits deferred work, because that of the writers cannot be separated from the last calls of the readers. */
const rate: Metric = {
  unit: '/s',
  better: 'higher',
  observe: ({ latenciesUs, seconds }) => [latenciesUs.length, seconds],
};

const table: string[][] = [];

function addRow(...cells: string[]): void {
  table.push(cells);
  progress(`| ${cells.join(' | ')} |`);
}

function addPuts(title: string, measured: Rounds, reference: Rounds, openings = ''): void {
  const p99 = `${p99Cell(measured)}, ${p99Cell(reference)}`;
  addRow(title, ...comparisonCells(rate, measured, reference), p99, openings);
}

function subjectOf(checkout: string, stored: number): Promise<Subject> {
  const setup: FlotillaSetup = {
    shards: DEFAULT_SHARDS,
    dataSet: `${records.name}-${stored}`,
    load: (cluster) => fillAndCompact(cluster, loadOf('put', 1, stored), records),
    script: GENERATOR,
    scriptSettings: { clients, keys: stored, writtenKeys } satisfies WorkloadSettings,
  };
  return flotillaSubject(checkoutOf(checkout, settings.data), setup, settings);
}

async function measureScans(instance: Instance): Promise<void> {
  const variants = [scanning(instance, 'scanSnapshot'), scanning(instance, 'scan')];
  const wake: Job = { ...puts, workload: 'get' };
  await interleave(variants, wake, 1, 0);
  const [measured = [], reference = []] = await interleave(variants, wake, scans, 0);
  const recordRate: Metric = { ...rate, observe: ({ seconds }) => [keys, seconds] };
  addRow(
    `Records of a snapshot scan of ${formatCount(keys)}, to a plain scan`,
    ...comparisonCells(recordRate, [measured], [reference]),
  );
}

async function measureWriters(instance: Instance): Promise<void> {
  const cluster = instance.cluster as LocalCluster;
  const readerSettings: WorkloadSettings = { clients: Math.max(...readerCounts), keys, writtenKeys };
  await using readers = await LoadGenerator.startScript(GENERATOR, {
    ...clientSettingsOf(cluster),
    ...readerSettings,
  });
  const cases: { title: string; variant: Instance; openings?: Observation[] }[] = [];
  if (rows.includes('open'))
    cases.push({ title: 'an open snapshot', variant: withOpenSnapshot(instance, cluster.db) });
  for (const count of rows.includes('loop') ? readerCounts : []) {
    const openings: Observation[] = [];
    const title = `${count} ${count === 1 ? 'reader' : 'readers'} in a loop`;
    cases.push({ title, variant: withLoopingReaders(instance, readers, count, openings), openings });
  }
  const variants = [instance, ...cases.map(({ variant }) => variant)];
  await interleave(variants, warmup, 1, 0);
  // All slices have the same processes, so they count as one round.
  const { rounds, seconds, slices } = settings;
  progress(`measuring ${rounds * slices} slices of puts for each of ${variants.length} cases`);
  const all = { ...puts, seconds: rounds * seconds };
  const [reference = [], ...measured] = await interleave(variants, all, rounds * slices, 0);
  for (const [at, { title, openings }] of cases.entries()) {
    const openingRate = openings && `${rounded(figureOf(openings))}/s`;
    addPuts(`Puts beside ${title}, to none`, [measured[at] ?? []], [reference], openingRate);
  }
}

async function measureOneCluster(): Promise<void> {
  const subject = await subjectOf('this', keys);
  if (options.prepare) return;
  await using running = new AsyncDisposableStack();
  const [instance] = (await startCopies([subject], running, 0)) as [Instance];
  if (rows.includes('scan')) await measureScans(instance);
  if (rows.includes('open') || rows.includes('loop')) await measureWriters(instance);
}

async function measureVersions(): Promise<void> {
  const subjects = await Array.fromAsync(['this', options.against], (name) => subjectOf(name, writtenKeys));
  if (options.prepare) return;
  const [measured, reference]: [Slice[][], Slice[][]] = [[], []];
  for (let round = 0; round < settings.rounds; round++) {
    progress(`round ${round + 1} of ${settings.rounds}`);
    await using running = new AsyncDisposableStack();
    const instances = await startCopies(subjects, running, round);
    await interleave(instances, warmup, 1, round);
    const [ours = [], theirs = []] = await interleave(instances, puts, settings.slices, round);
    measured.push(ours);
    reference.push(theirs);
  }
  addPuts(`Puts without a snapshot, to ${options.against}`, measured, reference);
}

await withCleanUp(async () => {
  if (rows.some((row) => row !== 'unused')) await measureOneCluster();
  if (rows.includes('unused')) await measureVersions();
  if (!options.prepare)
    printTable(['Rate', 'Measured', 'Reference', 'Ratio', 'p99 of both', 'Openings'], table);
});
