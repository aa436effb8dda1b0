// Measures the HTTP API against etcd's JSON gateway and the native client, and the cost of open watches.
// wrk generates the HTTP load of both systems. They take turns within each round, while the other is idle.
//
//   npm run bench -- http [--rows requests,streams] [--seconds 2] [--warmup-ops 5000] [--rounds 3]
//   npm run bench -- http --rows resumes [--against 0.8.0] [--cursors 1]
import type { Db } from '../../../packages/client/src/index.ts';
import { installRelease } from '../../../test/compat/releases.ts';
import { workingTree } from '../../../test/support/process/checkout.ts';
import { type HttpServer, startHttpGateway } from '../../../test/support/process/http.ts';
import { removeDirectories, temporaryDirectory } from '../../../test/support/process/resources.ts';
import { endAll } from '../../../test/support/process/running.ts';
import { type LocalCluster, withCluster } from '../compare/flotilla.ts';
import { type EtcdCluster, withLoadedEtcd } from '../etcd/cluster.ts';
import { requirePrograms } from '../lib/external.ts';
import { median, positiveOption, printTable, progress, readOptions, refuse } from '../lib/program.ts';
import { printRatios, quotients, type RatioRow } from '../lib/ratios.ts';
import { COST_KEPT, RELEASE } from '../lib/release.ts';
import { fillEtcd, prepareEtcd, prepareFlotilla, type Run } from './requests.ts';
import { measureResumes, type ResumeResult } from './resumes.ts';
import { measureStreams } from './streams.ts';

const CONNECTIONS = 128;
/** What docs/operations/gateways.md states for 1,000 streams. */
const DOCUMENTED_MIB = 512;
const ROWS = ['requests', 'streams', 'resumes'];

const options = readOptions('Measures the HTTP API, relative to etcd and to the native client.', {
  rows: { fallback: 'requests,streams', help: `the groups of rows to measure: ${ROWS.join(', ')}` },
  seconds: { fallback: '2', help: 'duration of each measurement of requests' },
  'warmup-ops': {
    fallback: '5000',
    help: 'requests of each kind before the first round; 5 times as many with many connections',
  },
  rounds: { fallback: '3', help: 'runs of each measurement' },
  streams: { fallback: '1000', help: 'open watch streams' },
  stopped: { fallback: '50', help: 'how many of them receive events that are not read' },
  cursors: { fallback: '1', help: 'different cursors among the streams that resume' },
  against: { fallback: RELEASE, help: 'the release with which resumes are compared' },
});
const count = (name: keyof typeof options): number => Math.ceil(positiveOption(options, name));
const rows = options.rows.split(',');
if (rows.some((row) => !ROWS.includes(row))) refuse(`--rows: use one or more of ${ROWS.join(', ')}`);
if (rows.includes('streams') && count('stopped') >= count('streams'))
  refuse('--stopped must be less than --streams');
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

/** wrk runs for a time, so it is repeated until it has sent enough requests. */
async function warmUp(run: Run, connections: number, requests: number): Promise<void> {
  for (let sent = 0; sent < requests;) {
    const { opsPerSecond } = await run(connections, 1);
    if (opsPerSecond === 0)
      throw new Error('the warm-up completed no request in a second: use an idle machine');
    sent += opsPerSecond;
  }
}

async function requestRows(db: Db, { url }: HttpServer, cluster: EtcdCluster): Promise<RatioRow[]> {
  const [own, etcd] = [await prepareFlotilla(db, url), await prepareEtcd(cluster)];
  progress('warming up');
  // Few callers make the per-commit code JIT-compiled, and many callers the per-command code.
  for (const run of [own.nativePut, own.put]) await warmUp(run, 2, count('warmup-ops'));
  for (const run of [own.put, own.get, etcd.put, etcd.get])
    await warmUp(run, CONNECTIONS, 5 * count('warmup-ops'));
  const seconds = count('seconds');
  const rounds = await inRounds(async () => ({
    puts: (await own.put(CONNECTIONS, seconds)).opsPerSecond,
    etcdPuts: (await etcd.put(CONNECTIONS, seconds)).opsPerSecond,
    gets: (await own.get(CONNECTIONS, seconds)).opsPerSecond,
    etcdGets: (await etcd.get(CONNECTIONS, seconds)).opsPerSecond,
    putMs: (await own.put(1, seconds)).p50Ms,
    nativePutMs: (await own.nativePut(1, seconds)).p50Ms,
  }));
  return [
    {
      name: 'puts / etcd',
      ...quotients(rounds.map((round) => [round.puts, round.etcdPuts])),
      target: { least: 2 },
    },
    {
      name: 'gets / etcd',
      ...quotients(rounds.map((round) => [round.gets, round.etcdGets])),
      target: { least: 2 },
    },
    {
      name: 'put latency / native',
      ...quotients(rounds.map((round) => [round.putMs, round.nativePutMs])),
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
      ...quotients(rounds.map((round) => [round.afterMs, round.beforeMs])),
      target: { most: 1.25 },
    },
  ];
}

/** Both clusters keep running, and take turns at being first. */
async function resumeRows(own: LocalCluster, release: LocalCluster): Promise<RatioRow[]> {
  let round = 0;
  const measure = (cluster: LocalCluster): Promise<ResumeResult> =>
    measureResumes(cluster, `resumed/${round}/`, count('streams'), count('cursors'));
  const rounds = await inRounds(async () => {
    const early = round++ % 2 === 1 ? await measure(release) : undefined;
    const found = await measure(own);
    const reference = early ?? (await measure(release));
    return {
      ...found,
      releaseMs: reference.ms,
      releaseCommands: reference.commands,
      releaseRefused: reference.refused,
    };
  });
  return [
    {
      name: `time of resumes / ${options.against}`,
      ...quotients(rounds.map((each) => [each.ms, each.releaseMs])),
      target: COST_KEPT,
    },
    {
      name: `replicated commands / ${options.against}`,
      ...quotients(rounds.map((each) => [each.commands, each.releaseCommands])),
    },
  ];
}

function compareResumes(): Promise<RatioRow[]> {
  const layout = { stores: 3, shards: 256 };
  return withCluster(installRelease(options.against), temporaryDirectory(), layout, (release) =>
    withCluster(workingTree, temporaryDirectory(), layout, (own) => resumeRows(own, release)),
  );
}

function measureGateway(): Promise<RatioRow[]> {
  return withCluster(workingTree, temporaryDirectory(), { stores: 3, shards: 64 }, async ({ db, stores }) => {
    const gateway = await startHttpGateway(
      stores.map(({ address }) => address),
      workingTree,
    );
    return [
      ...(rows.includes('requests')
        ? await withLoadedEtcd(temporaryDirectory(), fillEtcd, (etcd) => requestRows(db, gateway, etcd))
        : []),
      ...(rows.includes('streams') ? await streamRows(db, gateway) : []),
    ];
  });
}

try {
  printRatios([
    ...(rows.some((row) => row !== 'resumes') ? await measureGateway() : []),
    ...(rows.includes('resumes') ? await compareResumes() : []),
  ]);
} finally {
  await endAll();
  removeDirectories();
}
