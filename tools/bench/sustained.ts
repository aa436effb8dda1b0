// Measures what a large data set costs a cluster under full load: stalls, memory, disk space, and the time to stop and
// start. Linux only.
//
//   npm run bench -- sustained [--keys 5000000] [--seconds 40] [--rounds 3] [--data DIR]
import { join, resolve } from 'node:path';
import { workingTree } from '../../test/support/process/checkout.ts';
import { temporaryDirectory } from '../../test/support/process/resources.ts';
import { dataSetOf, loadOnce } from './compare/data-set.ts';
import { fillAndCompact, type LocalCluster, measure, withCluster } from './compare/flotilla.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { loadOf } from './lib/load.ts';
import { median, positiveOption, printTable, progress, readOptions } from './lib/program.ts';
import { allocatedBytes, evictFromPageCache, memoryMiB, metricsOf } from './lib/vitals.ts';

const KEY_BYTES = 16;
const SAMPLE_MS = 500;
const layout = { stores: 3, shards: 64 };

const options = readOptions(
  'Starts a large cluster with an empty page cache, overwrites random keys, compacts a store and stops.',
  {
    keys: { fallback: '5000000', help: 'stored keys' },
    seconds: { fallback: '40', help: 'duration of the load; its first quarter counts as uncached' },
    rounds: { fallback: '3', help: 'starts of the cluster' },
    data: { fallback: '', help: 'directory that keeps the data set, as for bench:compare' },
  },
);
const load = loadOf('put', 512, positiveOption(options, 'keys'));
const seconds = positiveOption(options, 'seconds');
const userBytes = load.keys * (KEY_BYTES + load.valueBytes);

type Results = Record<string, number>;

/** The maximum over all stores since the last call. It includes time spent waiting for a CPU. */
async function longestStallMs({ stores }: LocalCluster): Promise<number> {
  const metrics = await Promise.all(stores.map(metricsOf));
  return 1000 * Math.max(...metrics.map((sumOf) => sumOf('nodejs_eventloop_lag_max_seconds')));
}

async function electionsWon({ stores }: LocalCluster): Promise<number> {
  const metrics = await Promise.all(stores.map(metricsOf));
  return metrics.reduce((sum, sumOf) => sum + sumOf('flotilla_elections_won_total'), 0);
}

async function underLoad(cluster: LocalCluster, storeDirectory: string): Promise<Results> {
  const peak = { memory: 0, state: 0, directory: 0 };
  using _sampler = setInterval(() => {
    peak.memory = Math.max(peak.memory, ...cluster.stores.map(memoryMiB));
    peak.state = Math.max(peak.state, allocatedBytes(join(storeDirectory, 'state')));
    peak.directory = Math.max(peak.directory, allocatedBytes(storeDirectory));
  }, SAMPLE_MS);
  const elections = await electionsWon(cluster);
  const uncached = await measure(cluster, load, { warmupSeconds: 0, seconds: seconds / 4 });
  const uncachedStallMs = await longestStallMs(cluster);
  const warm = await measure(cluster, load, { warmupSeconds: 0, seconds: (3 * seconds) / 4 });
  return {
    'Puts/s with an empty page cache': uncached.opsPerSecond,
    'Longest stall then, ms': uncachedStallMs,
    'Puts/s afterwards': warm.opsPerSecond,
    'Longest stall afterwards, ms': await longestStallMs(cluster),
    Elections: (await electionsWon(cluster)) - elections,
    'Peak memory of a store, MiB': peak.memory,
    'Peak state to user bytes': peak.state / userBytes,
    'Peak data directory to user bytes': peak.directory / userBytes,
  };
}

async function round(directory: string): Promise<Results> {
  const storeDirectory = join(directory, 'dev', 's1');
  evictFromPageCache(directory);
  let since = performance.now();
  const results = await withCluster(workingTree, directory, layout, async (cluster) => {
    const startSeconds = (performance.now() - since) / 1000;
    const loaded = await underLoad(cluster, storeDirectory);
    await cluster.db.admin.compact('s1');
    const compacted = {
      'State to user bytes after compact': allocatedBytes(join(storeDirectory, 'state')) / userBytes,
      'Data directory to user bytes after compact': allocatedBytes(storeDirectory) / userBytes,
    };
    // The stop must flush recent writes.
    await measure(cluster, load, { warmupSeconds: 0, seconds: seconds / 10 });
    since = performance.now();
    return { 'Start until ready, s': startSeconds, ...loaded, ...compacted };
  });
  return { ...results, 'Clean stop, s': (performance.now() - since) / 1000 };
}

await withCleanUp(async () => {
  const directory = dataSetOf(
    options.data === '' ? temporaryDirectory() : resolve(options.data),
    'flotilla',
    load,
  );
  await loadOnce(directory, () =>
    withCluster(workingTree, directory, layout, (cluster) => fillAndCompact(cluster, load)),
  );
  const rounds: Results[] = [];
  while (rounds.length < positiveOption(options, 'rounds')) {
    progress(`round ${rounds.length + 1} of ${options.rounds}`);
    rounds.push(await round(directory));
  }
  const text = (value: number): string => value.toFixed(value < 10 ? 2 : 0);
  printTable(
    ['Measurement', 'Median', 'Rounds'],
    Object.keys(rounds[0] ?? {}).map((name) => {
      const values = rounds.map((results) => results[name] as number);
      return [name, text(median(values)), values.map(text).join(', ')];
    }),
  );
});
