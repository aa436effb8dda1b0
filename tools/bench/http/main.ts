// Measures the HTTP API against etcd's JSON gateway and the native client, and the cost of open watches.
// wrk generates the HTTP load of both systems. They take turns within each round, while the other is idle.
//
//   npm run bench:http -- [--rows requests,streams] [--seconds 2] [--warmup 5] [--rounds 3]
import type { Db } from '../../../packages/client/src/index.ts';
import { workingTree } from '../../../test/support/process/checkout.ts';
import { type HttpServer, startHttpGateway } from '../../../test/support/process/http.ts';
import { removeDirectories, temporaryDirectory } from '../../../test/support/process/resources.ts';
import { endAll } from '../../../test/support/process/running.ts';
import { withCluster } from '../compare/flotilla.ts';
import { startEtcd } from '../etcd/cluster.ts';
import { requirePrograms } from '../lib/external.ts';
import { median, positiveOption, printTable, progress, readOptions, refuse } from '../lib/program.ts';
import { printRatios, type RatioRow } from '../lib/ratios.ts';
import { prepareEtcd, prepareFlotilla } from './requests.ts';
import { measureStreams } from './streams.ts';

const CONNECTIONS = 128;
/** What docs/guide/http.md states for 1,000 streams. */
const DOCUMENTED_MIB = 512;

const options = readOptions('Measures the HTTP API, relative to etcd and to the native client.', {
  rows: { fallback: 'requests,streams', help: 'the groups of rows to measure' },
  seconds: { fallback: '2', help: 'duration of each measurement of requests' },
  warmup: { fallback: '5', help: 'seconds of each kind of request before the first round' },
  rounds: { fallback: '3', help: 'runs of each measurement' },
  streams: { fallback: '1000', help: 'open watch streams' },
  stopped: { fallback: '50', help: 'how many of them receive events that are not read' },
});
const count = (name: keyof typeof options): number => Math.ceil(positiveOption(options, name));
const rows = options.rows.split(',');
if (rows.some((row) => row !== 'requests' && row !== 'streams'))
  refuse('--rows: use requests, streams or both');
if (count('stopped') >= count('streams')) refuse('--stopped must be less than --streams');
if (rows.includes('requests')) requirePrograms(['etcd', 'wrk'], 'etcd-server and wrk');

/** Prints the medians, and returns all rounds. */
async function inRounds<Name extends string>(
  measure: () => Promise<Record<Name, number>>,
): Promise<Record<Name, number>[]> {
  const rounds: Record<Name, number>[] = [];
  while (rounds.length < count('rounds')) {
    progress(`round ${rounds.length + 1} of ${count('rounds')}`);
    rounds.push(await measure());
  }
  const names = Object.keys(rounds[0] ?? {}) as Name[];
  printTable(
    ['Measurement', 'Median'],
    names.map((name) => [name, median(rounds.map((round) => round[name])).toFixed(2)]),
  );
  return rounds;
}

async function requestRows(db: Db, { url }: HttpServer): Promise<RatioRow[]> {
  const cluster = await startEtcd();
  const [own, etcd] = [await prepareFlotilla(db, url), await prepareEtcd(cluster.endpoints)];
  progress('warming up');
  // Few callers make the per-commit code JIT-compiled, and many callers the per-command code.
  for (const run of [own.nativePut, own.put]) await run(2, count('warmup'));
  for (const run of [own.put, own.get]) await run(CONNECTIONS, count('warmup'));
  for (const run of [etcd.put, etcd.get]) await run(CONNECTIONS, 1);
  const seconds = count('seconds');
  const rounds = await inRounds(async () => ({
    puts: (await own.put(CONNECTIONS, seconds)).opsPerSecond,
    etcdPuts: (await etcd.put(CONNECTIONS, seconds)).opsPerSecond,
    gets: (await own.get(CONNECTIONS, seconds)).opsPerSecond,
    etcdGets: (await etcd.get(CONNECTIONS, seconds)).opsPerSecond,
    putMs: (await own.put(1, seconds)).p50Ms,
    nativePutMs: (await own.nativePut(1, seconds)).p50Ms,
  }));
  await cluster.stop();
  return [
    { name: 'puts / etcd', values: rounds.map((round) => round.puts / round.etcdPuts), target: { least: 2 } },
    { name: 'gets / etcd', values: rounds.map((round) => round.gets / round.etcdGets), target: { least: 2 } },
    {
      name: 'put latency / native',
      values: rounds.map((round) => round.putMs / round.nativePutMs),
      target: { most: 1.5 },
    },
  ];
}

async function streamRows(db: Db, gateway: HttpServer): Promise<RatioRow[]> {
  const rounds = await inRounds(() => measureStreams(db, gateway, count('streams'), count('stopped')));
  return [
    {
      name: 'peak memory / documented',
      values: rounds.map(({ peakMiB }) => peakMiB / DOCUMENTED_MIB),
      target: { most: 1 },
    },
    {
      name: 'event delay with stopped readers / without',
      values: rounds.map((round) => round.afterMs / round.beforeMs),
      target: { most: 1.25 },
    },
  ];
}

try {
  await withCluster(workingTree, temporaryDirectory(), { stores: 3, shards: 64 }, async ({ db, stores }) => {
    const gateway = await startHttpGateway(
      stores.map(({ address }) => address),
      workingTree,
    );
    printRatios([
      ...(rows.includes('requests') ? await requestRows(db, gateway) : []),
      ...(rows.includes('streams') ? await streamRows(db, gateway) : []),
    ]);
  });
} finally {
  await endAll();
  removeDirectories();
}
