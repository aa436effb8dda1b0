// Grows a cluster with `scale`, and measures each size and each change.
//
//   npm run bench -- scale-out [--plot FILE.svg]
//   npm run bench -- scale-out --endpoints HOST:PORT --callers 4096
//
// Local stores share the machine's cores, so each gets the same small log bandwidth, which makes the stores the limit.
import { writeFileSync } from 'node:fs';
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { pause } from '../../test/support/process/waits.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { closedLoop, type Step } from './lib/closed-loop.ts';
import { atRate } from './lib/open-loop.ts';
import { plotSvg } from './lib/plot.ts';
import {
  bytesOf,
  countsOption,
  median,
  positiveOption,
  printTable,
  progress,
  readOptions,
} from './lib/program.ts';
import { metricsOf } from './lib/vitals.ts';

const options = readOptions('Measures throughput and CPU per operation while a cluster grows.', {
  stores: { fallback: '3,6,9', help: 'store counts, ascending' },
  endpoints: {
    fallback: '',
    help: 'use this empty cluster of real hosts, without TLS; its groups are rearranged',
  },
  bandwidth: { fallback: '2MB', help: 'log bytes per second of each local store' },
  'value-bytes': { fallback: '2KiB', help: 'value size' },
  keys: { fallback: '8192', help: 'number of keys' },
  callers: { fallback: '64', help: 'concurrent callers per store' },
  seconds: { fallback: '3', help: 'duration of each of three measurements' },
  plot: { fallback: '', help: 'SVG file for the rates' },
});
const counts = countsOption(options, 'stores');
const [keys, seconds] = [positiveOption(options, 'keys'), positiveOption(options, 'seconds')];
const valueBytes = bytesOf(options['value-bytes']);
const PREFIX = 'scale-out/';
const ROUNDS = 3;

interface Row {
  readonly stores: number;
  readonly workload: string;
  readonly rate: number;
  /** Of the busiest store, per operation of the cluster. */
  readonly cpuMicros: number;
}

function workloadsOf(db: Db): Record<string, Step> {
  let next = 0;
  // Consecutive keys avoid conflicts, which would measure contention.
  const key = (): string => `${PREFIX}${next++ % keys}`;
  return {
    puts: () => db.put(key(), randomValue(valueBytes)),
    txns: () => {
      const pair = [key(), key()];
      return db.transaction(async (tx) => {
        await tx.getMany(pair);
        for (const each of pair) tx.put(each, randomValue(valueBytes));
      });
    },
    gets: () => db.get(key()),
  };
}

async function perStore(db: Db, metric: string): Promise<number[]> {
  const { stores } = await db.admin.config();
  return Promise.all(stores.map(async (store) => (await metricsOf(store))(metric)));
}

async function measure(db: Db, stores: number, workload: string, step: Step): Promise<Row> {
  const [rates, costs]: [number[], number[]] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    let calls = 0;
    const before = await perStore(db, 'process_cpu_seconds_total');
    const callers = stores * positiveOption(options, 'callers');
    const { opsPerSecond } = await closedLoop(callers, { warmupSeconds: 1, seconds }, (...args) => {
      calls++;
      return step(...args);
    });
    const after = await perStore(db, 'process_cpu_seconds_total');
    rates.push(opsPerSecond);
    costs.push((1e6 * Math.max(...after.map((used, at) => used - (before[at] ?? 0)))) / calls);
  }
  progress(`${stores} stores: ${rates.map(Math.round).join(', ')} ${workload} per second`);
  return { stores, workload, rate: median(rates), cpuMicros: median(costs) };
}

function maxToMean(values: readonly number[]): string {
  return ((Math.max(...values) * values.length) / values.reduce((sum, value) => sum + value)).toFixed(2);
}

/** Scales at half of the last put rate. Returns a row of the table of changes. */
async function grow(db: Db, stores: readonly string[], last: Row): Promise<string[]> {
  const put = (at: number): Promise<unknown> => db.put(`${PREFIX}${at % keys}`, randomValue(valueBytes));
  const moved = async (): Promise<number> =>
    (await perStore(db, 'flotilla_move_bytes_total')).reduce((sum, bytes) => sum + bytes);
  const quiet = await atRate(last.rate / 2, put, () => pause(seconds * 1_000));
  const [movedBefore, startedAt] = [await moved(), performance.now()];
  const { p99Ms, failures } = await atRate(last.rate / 2, put, () => db.admin.scale({ stores }));
  const tookMs = performance.now() - startedAt;
  const groups = (await db.admin.status()).groups.filter(({ gid }) => gid !== 0);
  const bytesIn = (some: typeof groups): number => some.reduce((sum, { bytes = 0 }) => sum + bytes, 0);
  const necessary = bytesIn(groups) * (1 - last.stores / stores.length);
  return [
    `${last.stores} to ${stores.length}`,
    `${(tookMs / 1_000).toFixed(1)} s`,
    (((await moved()) - movedBefore) / necessary).toFixed(2),
    ...[quiet.p99Ms, p99Ms].map((ms) => `${ms.toFixed(0)} ms`),
    `${failures.length}`,
    maxToMean(
      stores.map((id) =>
        bytesIn(groups.filter(({ replicas }) => replicas.some(({ storeId }) => storeId === id))),
      ),
    ),
    maxToMean(stores.map((id) => groups.filter(({ leader }) => leader === id).length)),
  ];
}

async function startLocalStores(): Promise<string[]> {
  const env = {
    NODE_OPTIONS: `--import=${import.meta.resolve('./lib/log-bandwidth.ts')}`,
    LOG_BYTES_PER_SECOND: `${bytesOf(options.bandwidth)}`,
  };
  return (await Cluster.bootstrap({ stores: Math.max(...counts), envOf: () => env })).endpoints;
}

function report(rows: readonly Row[], changes: readonly string[][]): void {
  const byWorkload = [...Map.groupBy(rows, ({ workload }) => workload)];
  printTable(
    ['Workload', 'Stores', 'Per second', 'Ratio', 'CPU of the busiest store', 'Ratio'],
    byWorkload.flatMap(([workload, own]) =>
      own.map(({ stores, rate, cpuMicros }) => [
        workload,
        `${stores}`,
        rate.toFixed(0),
        (rate / (own[0] as Row).rate).toFixed(2),
        `${cpuMicros.toFixed(1)} µs`,
        (cpuMicros / (own[0] as Row).cpuMicros).toFixed(2),
      ]),
    ),
  );
  printTable(
    [
      'Stores',
      'Duration',
      'Moved to necessary',
      'p99 before',
      'p99 during',
      'Failed',
      'Most data to mean',
      'Most leaders to mean',
    ],
    changes,
  );
  if (options.plot === '') return;
  const series = byWorkload
    .filter(([name]) => name !== 'gets')
    .map(([name, own]) => ({ name, points: own.map(({ stores, rate }) => [stores, rate] as const) }));
  writeFileSync(
    options.plot,
    plotSvg({
      title: 'Throughput by store count',
      x: 'stores',
      y: 'operations per second',
      series,
    }),
  );
}

await withCleanUp(async () => {
  const endpoints = options.endpoints === '' ? await startLocalStores() : options.endpoints.split(',');
  await using db = await connect({ endpoints });
  const config = await db.admin.config();
  const ids = config.stores.map(({ storeId }) => storeId);
  if (ids.length < Math.max(...counts))
    throw new Error(`the cluster has only ${ids.length} stores: lower --stores`);
  if (config.groups.length > 0 && (await db.count({ prefix: '' })) > (await db.count({ prefix: PREFIX })))
    throw new Error('the cluster holds other keys: use an empty one');
  await db.admin.scale({ stores: ids.slice(0, counts[0]) });
  const records = Array.from(
    { length: keys },
    (_, at) => [`${PREFIX}${at}`, randomValue(valueBytes)] as const,
  );
  await db.putMany(records, { timeout: 600_000 });
  const [rows, changes]: [Row[], string[][]] = [[], []];
  for (const count of counts) {
    const last = rows.findLast(({ workload }) => workload === 'puts');
    if (last !== undefined) changes.push(await grow(db, ids.slice(0, count), last));
    for (const [name, step] of Object.entries(workloadsOf(db)))
      rows.push(await measure(db, count, name, step));
  }
  await db.deleteRange({ prefix: PREFIX });
  report(rows, changes);
});
