import { join } from 'node:path';
import { installRelease } from '../../../test/compat/releases.ts';
import { type Checkout, workingTree } from '../../../test/support/process/checkout.ts';
import { startRedis } from '../../../test/support/process/redis.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { Running } from '../../../test/support/process/running.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { installPackages } from '../../install-packages.ts';
import { median, progress } from '../lib/program.ts';
import { quotients, type RatioRow, rounded } from '../lib/ratios.ts';
import { RATE_KEPT, RELEASE } from '../lib/release.ts';
import { orderOf } from '../slices/interleave.ts';
import { type Address, openQueue, PEERS } from './products.ts';

/** Compares the working tree on one store with a release and with BullMQ. */

const SHARDS = 4;
const JOBS_PER_ADD = 500;
const EMPTY_CASES = [
  { concurrency: 1, jobs: 1_000 },
  { concurrency: 16, jobs: 6_000 },
];
const SHARED = { processes: 4, jobs: 24, jobMs: 400, intervalMs: 250, settleMs: 1_000 };

type Three<T> = readonly [current: T, release: T, bullMq: T];
type Product = Address & { readonly name: string };

let queues = 0;

export async function startProducts(running: AsyncDisposableStack): Promise<Three<Product>> {
  installPackages(PEERS, 'BullMQ');
  const start = async (checkout: Checkout): Promise<Product> => {
    const { store, address } = await checkout.startSingleStore(temporaryDirectory(), SHARDS);
    running.defer(async () => void (await store.stop()));
    const { connect } = await checkout.import('@flotilla/client');
    await using db = await connect(address);
    await db.admin.join({ 1: ['s1'] });
    return { name: checkout.name, library: checkout.entryPoints.get('@flotilla/client'), endpoint: address };
  };
  const redis = await startRedis('--appendonly', 'yes', '--appendfsync', 'always');
  running.defer(async () => void (await redis.process.stop()));
  const bullMq = { name: 'BullMQ', endpoint: `127.0.0.1:${redis.port}` };
  return [await start(workingTree), await start(installRelease(RELEASE)), bullMq];
}

/** Returns the figures of each round, in the order of the products. */
async function interleave(
  products: Three<Product>,
  rounds: number,
  unit: string,
  measure: (product: Product) => Promise<number>,
): Promise<Three<number>[]> {
  const results: Three<number>[] = [];
  for (let round = 0; round < rounds; round++) {
    const figures: [number, number, number] = [0, 0, 0];
    for (const product of orderOf(products, round)) {
      const figure = await measure(product);
      figures[products.indexOf(product)] = figure;
      progress(`${product.name}: ${rounded(figure)} ${unit}`);
    }
    results.push(figures);
  }
  return results;
}

function comparedRows(name: string, results: readonly Three<number>[]): [RatioRow, RatioRow] {
  return [
    { name: `${name}, to ${RELEASE}`, ...quotients(results.map(([current, release]) => [current, release])) },
    { name: `${name}, to BullMQ`, ...quotients(results.map(([current, , bullMq]) => [current, bullMq])) },
  ];
}

async function emptyJobsPerSecond(product: Product, concurrency: number, jobs: number): Promise<number> {
  await using queue = await openQueue(product, `compared-${++queues}`);
  for (let left = jobs; left > 0; left -= JOBS_PER_ADD)
    await queue.add(Array(Math.min(left, JOBS_PER_ADD)).fill(0));
  const { promise, resolve } = Promise.withResolvers<void>();
  let [started, startMs] = [0, 0];
  const worker = queue.work(() => {
    if (++started === 1) startMs = performance.now();
    if (started === jobs) resolve();
  }, concurrency);
  await promise;
  const rate = (1_000 * (jobs - 1)) / (performance.now() - startMs);
  await worker.close();
  return rate;
}

export async function measureEmpty(products: Three<Product>, rounds: number): Promise<RatioRow[]> {
  const rows: RatioRow[] = [];
  for (const { concurrency, jobs } of EMPTY_CASES) {
    const measure = (product: Product) => emptyJobsPerSecond(product, concurrency, jobs);
    await interleave(products, 1, 'jobs/s in the warm-up', measure);
    const results = await interleave(products, rounds, 'jobs/s', measure);
    const [toRelease, toBullMq] = comparedRows(`Empty jobs per second, concurrency ${concurrency}`, results);
    rows.push({ ...toRelease, target: RATE_KEPT }, toBullMq);
  }
  return rows;
}

async function medianWaitMs(product: Product): Promise<number> {
  const { processes, jobs, jobMs, intervalMs, settleMs } = SHARED;
  const name = `compared-${++queues}`;
  const script = join(import.meta.dirname, 'blocking-worker.ts');
  const args = ['--conditions=flotilla-source', script, JSON.stringify(product), name, String(jobMs)];
  await using running = new AsyncDisposableStack();
  const workers = Array.from({ length: processes }, () => new Running(args, { file: process.execPath }));
  for (const worker of workers) running.defer(async () => void (await worker.stop('SIGKILL')));
  const queue = running.use(await openQueue(product, name));
  await Promise.all(workers.map((worker) => worker.line(/^ready$/)));
  await pause(settleMs);
  for (let job = 0; job < jobs; job++)
    await Promise.all([queue.add([performance.timeOrigin + performance.now()]), pause(intervalMs)]);
  const waits = (): string[] =>
    workers.flatMap(({ out }) => out.filter((line) => line.startsWith('waited ')));
  for (const endMs = performance.now() + jobs * jobMs; waits().length < jobs; await pause(intervalMs))
    if (performance.now() > endMs)
      throw new Error(`${product.name} started ${waits().length} of ${jobs} jobs`);
  return median(waits().map((line) => Number(line.split(' ')[1])));
}

export async function measureShared(products: Three<Product>, rounds: number): Promise<RatioRow[]> {
  const results = await interleave(products, rounds, 'ms of median wait', medianWaitMs);
  const name = `Median wait in ms, ${SHARED.processes} processes that are 40% busy`;
  return [
    { name, values: results.map(([current]) => current), target: { most: 50 } },
    ...comparedRows('The same wait', results),
  ];
}
