// The soak test: runs the installed product in real time, mostly idle, with seeded bursts of ordinary use.
//
//   npm run test:long -- soak [--minutes 30] [--seed N] [--scale 1] [--only TEXT] [--brief]
//     [--layout range] [--heap-snapshots DIRECTORY | --steady [--plant-leak]]

import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '@flotilla/base';
import {
  positiveOption,
  printLine,
  printTable,
  readOptions,
  refuse,
} from '../../../tools/bench/lib/program.ts';
import { openDataset } from '../../compat/upgrade/dataset.ts';
import { startArchiver } from '../../support/process/archiver.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { keyvAndLevel } from './adapters.ts';
import { applicationActivities } from './application-activities.ts';
import { cachedScans } from './cached-scans.ts';
import { collections } from './collections.ts';
import type { Activity, Context } from './context.ts';
import { ARCHIVE, Deployment, SERVERS, STORES } from './deployment.ts';
import { checkEvidence } from './evidence.ts';
import { PERIODS } from './growth.ts';
import { HeapSnapshots } from './heap-snapshots.ts';
import { httpActivities } from './http-activities.ts';
import { lockActivities } from './lock-activities.ts';
import { summarizeLogs } from './logs.ts';
import { Observers } from './observers.ts';
import { audit, backupAndDoubling, load, operatorActivities } from './operator-activities.ts';
import { manualSplits, startSplitting } from './range-splits.ts';
import { rangesBySize } from './ranges-by-size.ts';
import { recurringJobs } from './recurring-jobs.ts';
import { requestIds } from './request-ids.ts';
import { ResourceSamples } from './resources.ts';
import { scanningTransactions } from './scanning-transactions.ts';
import { separateActivities } from './separate-activities.ts';
import { shellActivities } from './shell-activities.ts';
import { snapshotReads } from './snapshots.ts';
import { Standby } from './standby.ts';
import { Levels } from './steady/levels.ts';
import { requestsToGateway, requestsToStore, storeFiller } from './steady/requests.ts';
import { MEASUREMENTS_MIN } from './steady/rise.ts';
import { STEADY_POLICY, STEADY_RECORDS, steadySettings } from './steady/settings.ts';
import { storageActivities } from './storage-activities.ts';
import { startTiering, tierActivities } from './tier-activities.ts';
import { typedActivities } from './typed-activities.ts';
import { watchActivities } from './watch-activities.ts';
import { workQueue } from './work-queue.ts';

/** Generous, because the machine may be running other tests. */
const STUCK_MS = 240_000;
/** After its signal aborts, an activity has this long to say what it was waiting for. */
const EXPLAIN_MS = 15_000;
/** Steady rounds are spread over the run, so that it leaves the processor to other work. */
const STEADY_ROUNDS = { countMin: 8, msMax: 450_000 };
const SAMPLE_MS = 5_000;
/** The first round must be short enough for a run of a few minutes. */
const PAUSE_MS_MAX = { firstRound: 10_000, later: 40_000 };

const options = readOptions('Runs the installed product under light use, and fails on any fault or leak.', {
  minutes: {
    fallback: '30',
    help: 'length of the run; one round completes unless --brief is given, or five with --steady',
  },
  seed: {
    fallback: process.env.FLOTILLA_SEED ?? `${Math.floor(Date.now() / 1000)}`,
    help: 'selects the bursts',
  },
  scale: { fallback: '1', help: 'multiplies the records that each burst writes' },
  only: { fallback: '', help: 'runs only the activities whose name contains this text' },
  brief: {
    fallback: false,
    help: 'runs activities on the main cluster only, without pauses, until the time is up',
  },
  layout: { fallback: 'hash', help: 'the shard layout: hash or range' },
  'heap-snapshots': {
    fallback: '',
    help: 'a directory for snapshots of a store at half time and at the end',
  },
  steady: {
    fallback: false,
    help: 'repeats equal rounds, after which memory, descriptors and disk must be level',
  },
  'plant-leak': { fallback: false, help: 'makes store s2 leak 100 bytes per request, so --steady must fail' },
});
if (options['plant-leak'] && !options.steady) refuse('--plant-leak needs --steady');
if (options.brief && options.steady) refuse('--brief cannot be combined with --steady');
const heapDirectory = options['heap-snapshots'];
if (heapDirectory !== '' && options.steady) refuse('--heap-snapshots cannot be combined with --steady');
const heap = heapDirectory === '' ? undefined : new HeapSnapshots(resolve(heapDirectory));
const layout = options.layout === 'range' ? 'range' : 'hash';
if (options.layout !== layout) refuse('--layout must be hash or range');
if (options.steady && layout === 'range')
  refuse('--steady needs the hash layout, whose rounds end with equal shards');
if (allActivities().length === 0) refuse(`no activity has "${options.only}" in its name`);
const durationMs = 60_000 * positiveOption(options, 'minutes');
const scale = Math.ceil(positiveOption(options, 'scale'));
const random = new Prng(positiveOption(options, 'seed'));

/** Rejects when a server exits or logs an error, or when the run is interrupted. */
const failure = Promise.withResolvers<never>();
let startMs = performance.now();
const elapsedMs = (): number => performance.now() - startMs;

async function step<T>(name: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const fromMs = elapsedMs();
  const stuck = setTimeout(() => failure.reject(new Error('it is stuck')), STUCK_MS + EXPLAIN_MS);
  try {
    const result = await Promise.race([work(AbortSignal.timeout(STUCK_MS)), failure.promise]);
    const seconds = (ms: number): string => (ms / 1000).toFixed(1);
    printLine(`${seconds(fromMs).padStart(7)} s  ${name}: ${seconds(elapsedMs() - fromMs)} s`);
    return result;
  } catch (cause) {
    throw new Error(`the step "${name}" failed`, { cause });
  } finally {
    clearTimeout(stuck);
  }
}

async function startCluster(deployment: Deployment): Promise<void> {
  await Promise.all(STORES.map((id) => deployment.server(id).start()));
  await deployment.flotilla('join', '1', '--stores', 's1,s2,s3', '--wait');
  await deployment.flotilla('policy', ...(options.steady ? STEADY_POLICY : ['--evidence', 'on']));
  await deployment.server('gateway').start();
  await startArchiver(deployment.archiver);
}

function allActivities(): [string, Activity][] {
  return Object.entries({
    ...applicationActivities,
    ...lockActivities,
    ...watchActivities,
    ...httpActivities,
    ...shellActivities,
    ...typedActivities,
    collections,
    'Keyv and Level': keyvAndLevel,
    'snapshot reads': snapshotReads,
    'cached scans': cachedScans,
    'scanning transactions': scanningTransactions,
    'a work queue': workQueue,
    'recurring jobs': recurringJobs,
    ...(layout === 'range' && { 'manual splits': manualSplits, 'ranges by size': rangesBySize }),
    'request IDs': requestIds,
    ...storageActivities,
    ...tierActivities,
    ...operatorActivities,
    ...(!options.brief && separateActivities),
  }).filter(([name]) => name.includes(options.only));
}

function run(context: Context, name: string, activity: Activity): Promise<void> {
  return step(name, (signal) => activity(context, signal));
}

async function checkCluster(context: Context, observers: Observers, standby: Standby): Promise<void> {
  await step('observers', (signal) => observers.check(signal));
  if (!options.steady) await run(context, 'evidence', checkEvidence);
  await step('doctor', (signal) => context.deployment.untilHealthy(signal));
  await run(context, 'audit', audit);
  await step('standby', (signal) => standby.check(signal));
}

/** Each round runs every activity once, in a random order, and ends with a check of all data. */
async function runRounds(context: Context, observers: Observers, standby: Standby): Promise<void> {
  // Apart from the activities' own choices, whose number depends on timing.
  const schedule = new Prng(random.below(2 ** 31));
  for (let round = 0; round === 0 || elapsedMs() < durationMs; round++) {
    const left = allActivities();
    const mustComplete = round === 0 && !options.brief;
    while (left.length > 0 && (mustComplete || elapsedMs() < durationMs)) {
      const [name, activity] = left.splice(schedule.below(left.length), 1)[0] as [string, Activity];
      await run(context, name, activity);
      const pauseMs = schedule.below(round === 0 ? PAUSE_MS_MAX.firstRound : PAUSE_MS_MAX.later);
      // Resident memory takes several rounds to reach its peak, which must happen within the warm-up.
      if (options.brief || elapsedMs() < durationMs / PERIODS) continue;
      await Promise.race([sleep(Math.max(0, Math.min(pauseMs, durationMs - elapsedMs()))), failure.promise]);
    }
    if (round === 0 && layout === 'hash') await run(context, 'backup and doubling', backupAndDoubling);
    await checkCluster(context, observers, standby);
    // Only the ends of rounds are comparable.
    if (heap !== undefined && elapsedMs() >= (durationMs * (heap.count + 1)) / 2)
      await step('heap snapshot', () => heap.take(context.deployment));
  }
  heap?.printGrowth();
}

/** All rounds have the same order and end in the same state, so their measurements can be compared. */
async function runSteadyRounds(context: Context, observers: Observers, standby: Standby): Promise<void> {
  const { deployment, db } = context;
  const levels = new Levels(deployment);
  await run(context, 'backup and doubling', backupAndDoubling);
  await run(context, 'store values that fill the cache', storeFiller);
  const measure = async (round: number): Promise<void> => {
    // What is still retained would otherwise depend on the speed of the machine.
    await step('drop the history, and find unreferenced objects', async () => {
      await db.admin.policy({ watchRetentionMs: 1_000 });
      await deployment.flotilla('tier', 'run', '--wait');
    });
    for (const id of ['s2', 's1', 's2', 's1'])
      await step(`requests to ${id}`, () => requestsToStore(context, id));
    for (let burst = 0; burst < 2; burst++) await run(context, 'requests to the gateway', requestsToGateway);
    await step('collect and compact', async () => {
      await deployment.flotilla('tier', 'run', '--wait');
      await deployment.flotilla('policy', ...STEADY_POLICY);
      for (const id of STORES) await db.admin.compact(id);
    });
    await step(`measure after round ${round}`, () => levels.measure());
  };
  await measure(0);
  for (let round = 1; round < MEASUREMENTS_MIN || elapsedMs() < durationMs; round++) {
    for (const [name, activity] of allActivities()) await run(context, name, activity);
    const dueMs = round * Math.min(durationMs / STEADY_ROUNDS.countMin, STEADY_ROUNDS.msMax);
    await Promise.race([sleep(Math.max(0, dueMs - elapsedMs())), failure.promise]);
    await checkCluster(context, observers, standby);
    await measure(round);
  }
  levels.check();
}

async function switchSites(context: Context, standby: Standby): Promise<void> {
  await step('switch to the standby', () => standby.promote(context));
  await step('resync and switch back', () => standby.switchBack(failure.reject));
  await step('take over, and fence the primary', () => standby.takeOver(failure.reject));
  await step('resync the fenced cluster and switch back', () => standby.switchBack(failure.reject));
  await step('hold a drill beside the primary', () => standby.drill(context, failure.reject));
}

function checkLogs(deployment: Deployment): void {
  const { errors } = summarizeLogs(deployment);
  assert(errors.length === 0, `errors were logged:\n${errors.slice(0, 10).join('\n')}`);
}

function report(deployment: Deployment, samples: ResourceSamples): void {
  const trends = samples.trends(elapsedMs());
  printTable(
    ['Server', 'Resource', 'Lowest value in each fifth of the run after the first'],
    trends.map(({ server, resource, minima }) => [server, resource, minima.join(', ')]),
  );
  const warnings = [...summarizeLogs(deployment).warnings].map(([event, count]) => `${event} (${count})`);
  printLine(`warnings: ${warnings.join(', ') || 'none'}`);
  printLine(`the servers used ${Math.round((100 * samples.processorMs) / elapsedMs())} % of one core`);
  assert(samples.processorMs > 1_000, 'the samples are not those of the servers');
  // Caches fill during the whole of a brief run.
  if (options.brief) return;
  const growing = trends
    .filter((trend) => trend.isGrowing)
    .map(({ server, resource }) => `${server} ${resource}`);
  assert(growing.length === 0, `steady growth of ${growing.join(', ')}`);
}

async function soak(deployment: Deployment): Promise<void> {
  startMs = performance.now();
  await step('start', () => startCluster(deployment));
  const samples = new ResourceSamples(deployment);
  using _sampler = setInterval(() => {
    samples
      .take()
      .then(() => checkLogs(deployment))
      .catch((error) => failure.reject(error));
  }, SAMPLE_MS);
  {
    await using db = await deployment.connect();
    const dataset = openDataset(options.steady ? STEADY_RECORDS : undefined);
    const context = { deployment, db, dataset, random, scale, records: new Map() };
    const observers = await step('open a console, a mirror and a lock', () => Observers.open(context));
    if (layout === 'range') await run(context, 'start splitting', startSplitting);
    await run(context, 'load', load);
    const standby = await step('start a standby', () => Standby.start(context, failure.reject));
    await run(context, 'start tiering', startTiering);
    await (options.steady ? runSteadyRounds : runRounds)(context, observers, standby);
    printLine(`the cluster has ${(await db.admin.config()).shards.length} shards`);
    await observers.close();
    if (!options.brief) await switchSites(context, standby);
    await step('stop the standby', () => standby.stop());
  }
  report(deployment, samples);
  await step('stop', async () => {
    await deployment.archiver.stop();
    await deployment.flotilla('backup', 'verify', ...ARCHIVE);
    for (const name of SERVERS.toReversed()) await deployment.server(name).stop('SIGTERM');
  });
  checkLogs(deployment);
}

function saveLogs(deployment: Deployment): void {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-soak-'));
  for (const { name, lines } of deployment.logs())
    writeFileSync(join(directory, `${name}.log`), `${lines.join('\n')}\n`, { flag: 'a' });
  printLine(`the logs of the servers are in ${directory}`);
}

failure.promise.catch(() => {});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => failure.reject(new Error(signal)));
printLine(
  `soak: --minutes ${options.minutes} --seed ${options.seed} --scale ${scale} --layout ${layout}${options.steady ? ' --steady' : ''}`,
);
let deployment: Deployment | undefined;
try {
  const settings = options.steady
    ? steadySettings(options['plant-leak'])
    : { nodeArguments: heap?.nodeArguments ?? [] };
  // Not a step: building and downloading have no time limit.
  deployment = await Promise.race([
    Deployment.install({ ...settings, layout }, failure.reject),
    failure.promise,
  ]);
  await soak(deployment);
  printLine(`soak: passed after ${(elapsedMs() / 60_000).toFixed(1)} minutes`);
} catch (error) {
  console.error(error);
  if (deployment !== undefined) saveLogs(deployment);
  process.exitCode = 1;
} finally {
  await endAll();
  removeDirectories();
}
process.exit();
