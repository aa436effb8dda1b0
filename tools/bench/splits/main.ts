// Measures splits of key ranges on three real stores. Exits with 1 if a call fails.
//
//   npm run bench -- splits [--size 64MiB] [--rounds 3] [--rate 1000] [--clients 4]
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import { type ClusterConfig, connect, type Db } from '../../../packages/client/src/index.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { pause, until } from '../../../test/support/process/waits.ts';
import { DataSet, VALUE_BYTES } from '../backup/data-set.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { atRate } from '../lib/open-loop.ts';
import { bytesOf, positiveOption, progress, readOptions } from '../lib/program.ts';
import { printRatios, quotients } from '../lib/ratios.ts';

const BATCH = 200;
const BASELINE_MS = 3_000;
const TIMEOUT_MS = 90_000;

const options = readOptions('Times the relief of a hot key range, and measures puts during a split.', {
  size: { fallback: '64MiB', help: 'size of the values in the range' },
  rounds: { fallback: '3', help: 'rounds, each with two new clusters' },
  rate: { fallback: '1000', help: 'puts per second during the split' },
  clients: { fallback: '4', help: 'threads that read the hot range; they must saturate its store' },
});
const bytes = bytesOf(options.size);
const rounds = positiveOption(options, 'rounds');
const rate = positiveOption(options, 'rate');
const clients = positiveOption(options, 'clients');
const { keys } = new DataSet(bytes);
const random = seededRandom(1);
const anyKey = (): string => keys[random(keys.length)] as string;

/** Measures on a new cluster of three groups, whose one shard does not split for its size. */
async function withRange<T>(measure: (db: Db, cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.bootstrap({ args: ['--layout', 'range'] });
  await cluster.json(['join', '1', '2', '3', '--wait']);
  // Stores on one machine do not spread their leaders.
  for (const [at, id] of cluster.ids.entries()) await cluster.json(['transfer-leader', `${at + 1}`, id]);
  const db = await connect({ endpoints: cluster.endpoints });
  await db.admin.policy({ splitBytes: 2 * bytes });
  for (let at = 0; at < keys.length; at += BATCH)
    await db.putMany(keys.slice(at, at + BATCH).map((key) => [key, randomValue(VALUE_BYTES)] as const));
  // The load must not count as heat.
  await pause(BASELINE_MS);
  if ((await db.admin.config()).shards.length > 1) throw new Error('the range has split too early');
  const result = await measure(db, cluster);
  await db.close();
  await cluster.kill(...cluster.ids);
  return result;
}

async function secondsUntilTwoGroups(db: Db, { endpoints }: Cluster): Promise<number> {
  const readers = Array.from(
    { length: clients },
    () => new Worker(new URL('reader.ts', import.meta.url), { workerData: { endpoints, keys } }),
  );
  await Promise.all(readers.map((reader) => once(reader, 'message')));
  for (const reader of readers) reader.postMessage('start');
  const startMs = performance.now();
  const secondsUntil = async (
    what: string,
    isReached: (config: ClusterConfig) => boolean,
  ): Promise<number> => {
    const reached = until(what, async () => isReached(await db.admin.config()), TIMEOUT_MS);
    // A failed call rejects the wait for its reader.
    await Promise.race([reached, ...readers.map((reader) => once(reader, 'exit'))]);
    const seconds = (performance.now() - startMs) / 1_000;
    progress(`${what} after ${seconds.toFixed(1)} s`);
    return seconds;
  };
  await secondsUntil(
    'a split for heat',
    ({ shards, extensions }) => shards.length > 1 || extensions?.split !== undefined,
  );
  await secondsUntil('a second shard', ({ shards }) => shards.length > 1);
  const seconds = await secondsUntil(
    'a second group',
    ({ shards }) => new Set(shards.map(({ owner }) => owner)).size > 1,
  );
  await Promise.all(readers.map((reader) => reader.terminate()));
  return seconds;
}

async function putLatencies(db: Db): Promise<[during: number, without: number]> {
  const p99During = async (work: () => Promise<unknown>): Promise<number> => {
    const { p99Ms, failures } = await atRate(rate, () => db.put(anyKey(), randomValue(VALUE_BYTES)), work);
    if (failures.length > 0) throw failures[0];
    return p99Ms;
  };
  const baseline = (): Promise<number> => p99During(() => pause(BASELINE_MS));
  await db.admin.policy({ autoSplit: false });
  await baseline();
  const before = await baseline();
  const during = await p99During(() => db.admin.splitAt(keys[keys.length >> 1] as string));
  const after = await baseline();
  progress(
    `p99 before, during and after the split: ${[before, during, after].map((ms) => ms.toFixed(1)).join(', ')} ms`,
  );
  return [during, Math.min(before, after)];
}

await withCleanUp(async () => {
  const latencies: [number, number][] = [];
  const seconds: number[] = [];
  while (seconds.length < rounds) {
    latencies.push(await withRange(putLatencies));
    seconds.push(await withRange(secondsUntilTwoGroups));
  }
  printRatios([
    { name: 'p99 of puts during / without a split', target: { most: 3 }, ...quotients(latencies) },
    { name: 'seconds until two groups serve a hot range', target: { most: 30 }, values: seconds },
  ]);
});
