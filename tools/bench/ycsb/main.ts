// Compares Flotilla with etcd and other subjects on the YCSB core workloads. tools/bench/README.md describes the method.
//
//   npm run bench -- ycsb [--subjects this,etcd,0.8.0,floor] [--rows a,put,writer] [--data DIR] [--plot FILE.svg]
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { loadOnce } from '../compare/data-set.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { bytesOf, positiveOption, printLine, progress, readOptions, refuse } from '../lib/program.ts';
import { DEFAULT_SHARDS } from '../slices/flotilla.ts';
import { interleave } from '../slices/interleave.ts';
import { MemoryLimit } from '../slices/memory-limit.ts';
import { rowsOption, sliceOptions, sliceSettingsOf } from '../slices/options.ts';
import { type Instance, type Subject, startCopies, startLimited } from '../slices/subject.ts';
import { Report } from './report.ts';
import { allRows, inExecutionOrder } from './rows.ts';
import { loadersOf, type Settings } from './subjects.ts';
import { type Mix, pack, traceOf } from './trace.ts';
import { TwoClients } from './two-clients.ts';

const ROW_IDS = [...allRows.map(({ id }) => id), 'writer', 'light'];
const REQUESTS_PER_KEY = 2;
const TRACE_LENGTH_MAX = 1_000_000;
/** Each round starts with puts, or B and D would run uncompiled code. Few callers keep etcd's write buffer small. */
const FIRST_PUT_CALLERS = 8;

const options = readOptions(
  'Compares the first subject with the others on the YCSB core workloads. Prints Markdown tables after each round.',
  {
    subjects: {
      fallback: 'this,etcd',
      help: 'any of this, etcd, floor, self, slowed, auto-on, auto-off, ranges, auto-ranges, a release such as 0.8.0, and the path of an installed checkout',
    },
    reference: { fallback: '', help: 'installed checkout; short for --subjects this,PATH' },
    rows: { fallback: ROW_IDS.join(), help: 'rows to measure' },
    ...sliceOptions,
    'warmup-ops': {
      fallback: '',
      help: 'extends the warm-up to this many operations; a tenth as many for e and put1',
    },
    keys: { fallback: '100000', help: 'stored records' },
    connections: { fallback: '64', help: 'clients, each with one caller' },
    shards: { fallback: `${DEFAULT_SHARDS}`, help: "Flotilla's shards" },
    uncached: { fallback: false, help: "turns Flotilla's range cache off" },
    'memory-limit': { fallback: '', help: 'memory of each server including its page cache, such as 768MiB' },
    plot: { fallback: '', help: 'SVG file for the rates of the first two subjects' },
  },
);

function memoryLimitOf(size: string): MemoryLimit {
  try {
    return new MemoryLimit(bytesOf(size));
  } catch (cause) {
    return refuse(
      `--memory-limit: ${(cause as Error).message}\nThe limit needs a cgroup in which this user may create others: see "Large data" in tools/bench/README.md.`,
    );
  }
}

const count = (name: 'keys' | 'connections' | 'shards' | 'warmup-ops'): number =>
  Math.ceil(positiveOption(options, name));
const ids = rowsOption(options.rows, ROW_IDS);
const rows = allRows.filter(({ id }) => ids.includes(id));
const names = options.reference === '' ? options.subjects.split(',') : ['this', resolve(options.reference)];
// The rows with two clients do not need etcd to be installed.
const loaders = loadersOf(names.filter((name) => rows.length > 0 || name !== 'etcd'));
if (!existsSync(dirname(options.plot))) refuse(`--plot: create the directory ${dirname(options.plot)} first`);
if (options.plot !== '' && rows.every(({ callers }) => callers === 1))
  refuse('--plot needs a row other than put1, writer and light');
const warmupOperations = options['warmup-ops'] === '' ? 0 : count('warmup-ops');
const limit = options['memory-limit'] === '' ? undefined : memoryLimitOf(options['memory-limit']);
const settings: Settings = {
  keys: count('keys'),
  connections: count('connections'),
  shards: count('shards'),
  uncached: options.uncached,
  ...sliceSettingsOf(options),
};
const { keys, connections, seconds, warmupSeconds } = settings;

const traceFile = (mix: Mix): string => join(settings.data, `trace-${mix}-${keys}`, 'requests');

async function writeTraces(): Promise<void> {
  const length = Math.min(REQUESTS_PER_KEY * keys, TRACE_LENGTH_MAX);
  for (const mix of ['put' as const, ...rows.map((row) => row.mix)]) {
    const file = traceFile(mix);
    await loadOnce(dirname(file), async () =>
      writeFileSync(file, pack(traceOf(mix, keys, length, mix.charCodeAt(0)))),
    );
  }
}

async function measureRows(instances: readonly Instance[], round: number, report: Report): Promise<void> {
  const firstPuts = {
    workload: traceFile('put'),
    callers: Math.min(FIRST_PUT_CALLERS, connections),
    seconds: warmupSeconds,
    operations: warmupOperations / 2,
  };
  progress('warming up');
  await interleave(instances, firstPuts, 1, round);
  for (const row of inExecutionOrder(rows)) {
    const { mix, callers = connections, warmupScale = { seconds: 1, operations: 1 } } = row;
    const job = { workload: traceFile(mix), callers, seconds, operations: 0 };
    const warmup = {
      ...job,
      seconds: warmupScale.seconds * warmupSeconds,
      operations: warmupScale.operations * warmupOperations,
    };
    const cold = await interleave(instances, warmup, settings.slices, round);
    report.add({ row, cold, warm: await interleave(instances, job, settings.slices, round) });
  }
  report.print();
  if (options.plot !== '') writeFileSync(options.plot, report.svg(connections));
}

await withCleanUp(async () => {
  const subjects: Subject[] = [];
  for (const load of loaders) subjects.push(await load(settings));
  await writeTraces();
  if (options.prepare) return;
  if (limit !== undefined && new Set(subjects.map(({ data }) => data)).size < subjects.length)
    throw new Error('--memory-limit does not copy the data: name only one subject of each version');
  const report = new Report(
    subjects.map(({ name }) => name),
    rows,
  );
  const twoClients = subjects.map(({ name }) => new TwoClients(name, ids, { ...settings, warmupOperations }));
  for (let round = 0; round < settings.rounds; round++) {
    printLine(`Results up to round ${round + 1} of ${settings.rounds}:\n`);
    await using running = new AsyncDisposableStack();
    const instances = await (limit === undefined
      ? startCopies(subjects, running, round)
      : startLimited(subjects, running, limit));
    if (rows.length > 0) await measureRows(instances, round, report);
    for (const [at, { cluster }] of instances.entries())
      if (cluster !== undefined) await twoClients[at]?.measure(cluster);
  }
});
