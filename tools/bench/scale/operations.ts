import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { combinedProgress } from '../../../packages/cli/src/cluster/config/move-text.ts';
import { MoveTracker } from '../../../packages/cli/src/cluster/moves/tracker.ts';
import { benchKey } from '../../../packages/cli/src/measure/bench/operations.ts';
import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { outputOf } from '../../../test/support/process/application.ts';
import type { Checkout } from '../../../test/support/process/checkout.ts';
import { waitForExit } from '../../../test/support/process/processes.ts';
import type { Running } from '../../../test/support/process/running.ts';
import { pause } from '../../../test/support/process/waits.ts';
import type { LocalCluster } from '../compare/flotilla.ts';
import { closedLoop } from '../lib/closed-loop.ts';
import type { Timing } from '../lib/load.ts';
import { atRate } from '../lib/open-loop.ts';
import { median } from '../lib/program.ts';
import { metricsOf } from '../lib/vitals.ts';
import {
  type DataSet,
  type DataStore,
  endpointsOf,
  layout,
  putAll,
  withScratchCluster,
} from './data-sets.ts';
import { type Duration, timeWork, withPeakMemory } from './timed-work.ts';

/** The operations that are timed. Each runs on a cluster of its own. */

export interface Setting {
  readonly checkout: Checkout;
  readonly data: DataSet;
  readonly store: DataStore;
  /** After this time, the rest of an operation is extrapolated. */
  readonly windowMs: number;
  readonly timing: Timing;
}

export interface Outcome extends Duration {
  /** Of the largest store. */
  readonly peakMiB?: number;
  /** The median over the moved shards. */
  readonly pauseMs?: number;
  readonly p99BeforeMs?: number;
  readonly p99DuringMs?: number;
  readonly failures?: number;
}

const CALLERS = 512;
/** A scrape costs a store more than an admin call does. */
const SCRAPE_MS = 1_000;

async function expectAll(db: Db, { records }: DataSet, outcome: Outcome): Promise<Outcome> {
  const count = outcome.isEstimate ? records : await db.count({ timeout: 600_000 });
  if (count !== records) throw new Error(`the cluster has ${count} records instead of ${records}`);
  return outcome;
}

/** Runs `work` on a copy of the loaded cluster. */
function onLoaded(
  { checkout, data, store }: Setting,
  work: (cluster: LocalCluster, directory: string) => Promise<Outcome>,
): Promise<Outcome> {
  return store.withCopy(checkout, data, async (cluster, directory) =>
    expectAll(cluster.db, data, await withPeakMemory(cluster.stores, () => work(cluster, directory))),
  );
}

function onEmpty(
  { checkout, data }: Setting,
  work: (cluster: LocalCluster) => Promise<Outcome>,
): Promise<Outcome> {
  return withScratchCluster(checkout, layout, async (cluster) =>
    expectAll(cluster.db, data, await withPeakMemory(cluster.stores, () => work(cluster))),
  );
}

/** A third group on the same stores receives 21 shards. */
async function timeJoin({ db, stores }: LocalCluster, windowMs: number): Promise<Outcome> {
  const tracker = new MoveTracker((await db.admin.config()).number + 1);
  const duration = await timeWork(windowMs, async () => {
    await db.admin.join({ 3: stores.map(({ id }) => id) });
    return async () => {
      tracker.update(await db.admin.moves({ all: true }));
      return tracker.moves.length === 0 ? 0 : combinedProgress(tracker.moves).share;
    };
  });
  const pauses = tracker.moves.flatMap(({ pauseMs }) => pauseMs ?? []);
  return { ...duration, pauseMs: pauses.length === 0 ? Number.NaN : median(pauses) };
}

/** Gets and puts of random keys alternate, at half of the rate that the same cluster reaches in a closed loop. */
async function timeBusyJoin(cluster: LocalCluster, { data, timing, windowMs }: Setting): Promise<Outcome> {
  const { db } = cluster;
  const random = seededRandom(1);
  let count = 0;
  const operate = (): Promise<unknown> => {
    const key = benchKey(random(data.records));
    return count++ % 2 === 0 ? db.get(key) : db.put(key, randomValue(data.valueBytes));
  };
  const warm = { seconds: 2 * timing.seconds, warmupSeconds: 3 * timing.warmupSeconds };
  const rate = (await closedLoop(CALLERS, warm, operate)).opsPerSecond / 2;
  if (rate === 0) throw new Error('no operation completed in the closed loop: raise --seconds');
  const before = await atRate(rate, operate, () => pause(3_000 * timing.seconds));
  const during = await atRate(rate, operate, () => timeJoin(cluster, windowMs));
  return {
    ...during.result,
    p99BeforeMs: before.p99Ms,
    p99DuringMs: during.p99Ms,
    failures: during.failures.length,
  };
}

function timeDoubling({ db }: LocalCluster, windowMs: number): Promise<Outcome> {
  const from = layout.shards;
  return timeWork(windowMs, async () => {
    await db.admin.doubleShards({ from });
    return async () => {
      const { shardCount, splitShards = 0 } = await db.admin.status();
      return shardCount > from ? 1 : splitShards / (from + 1);
    };
  });
}

/** From the start of the empty store until it votes in every group. It has no measure of progress to extrapolate. */
async function timeRebuild(
  checkout: Checkout,
  { db, stores }: LocalCluster,
  directory: string,
): Promise<Outcome> {
  const [first, , victim] = stores;
  if (first === undefined || victim === undefined) throw new Error('a rebuild needs three stores');
  const { id, pid, address } = victim;
  const former = (await db.admin.config()).stores.find(({ storeId }) => storeId === id)?.incarnation;
  const data = join(directory, 'dev', id);
  process.kill(pid, 'SIGKILL');
  await waitForExit(pid);
  rmSync(data, { recursive: true });
  const store = checkout.spawn([
    'store',
    `--id=${id}`,
    `--data=${data}`,
    `--listen=${address}`,
    `--join=${first.address}`,
  ]);
  const isRebuilt = async (): Promise<number> => {
    if (!store.running) throw new Error(`the empty store has stopped:\n${store.err.slice(-5).join('\n')}`);
    const { controller, groups } = await db.admin.config();
    const places = [controller, ...groups].flatMap(({ replicas }) => replicas);
    return Number(places.every(({ storeIncarnation }) => storeIncarnation !== former));
  };
  const outcome = await withPeakMemory([store], () =>
    timeWork(Number.POSITIVE_INFINITY, async () => isRebuilt),
  );
  await store.stop();
  return outcome;
}

/** Times a command from the start of its process. `shareOf` is asked only while it runs. */
async function timeCommand(
  command: Running,
  windowMs: number,
  shareOf: () => number | Promise<number>,
): Promise<Outcome> {
  const poll = async (): Promise<number> =>
    command.running ? Math.min(0.999, await shareOf()) : outputOf(command).then(() => 1);
  return timeWork(windowMs, async () => poll).finally(() => command.stop('SIGKILL'));
}

async function restore(setting: Setting): Promise<Outcome> {
  const { checkout, data, store, windowMs } = setting;
  const backup = await store.backup(checkout, data);
  return onEmpty(setting, (cluster) => {
    const command = checkout.spawn(['restore', backup, '--json', endpointsOf(cluster)]);
    return timeCommand(command, windowMs, () => {
      const line = command.err.findLast((each) => each.startsWith('{"event":"restoring"'));
      return line === undefined ? 0 : Number(JSON.parse(line).share);
    });
  });
}

async function load(setting: Setting): Promise<Outcome> {
  const { checkout, data, store, windowMs } = setting;
  const file = await store.inputFile(data);
  return onEmpty(setting, (cluster) => {
    const command = checkout.spawn(['load', file, '--timeout=2m', endpointsOf(cluster)]);
    return timeCommand(command, windowMs, async () => {
      await Promise.race([pause(SCRAPE_MS), command.exit]);
      const scrapes = await Promise.all(cluster.stores.map(metricsOf));
      return scrapes.reduce((sum, metric) => sum + metric('flotilla_writes_total'), 0) / data.records;
    });
  });
}

async function timePutMany({ db }: LocalCluster, { data, windowMs }: Setting): Promise<Outcome> {
  let stored = 0;
  let isWanted = true;
  const loading = putAll(db, data, (records) => {
    stored = records;
    return isWanted;
  });
  const timed = timeWork(windowMs, async () => () => (isWanted ? stored / data.records : 1));
  const stop = (): void => {
    isWanted = false;
  };
  loading.catch(stop);
  return (await Promise.all([timed.finally(stop), loading]))[0];
}

export const operations = {
  join: (setting) => onLoaded(setting, (cluster) => timeJoin(cluster, setting.windowMs)),
  busyJoin: (setting) => onLoaded(setting, (cluster) => timeBusyJoin(cluster, setting)),
  double: (setting) => onLoaded(setting, (cluster) => timeDoubling(cluster, setting.windowMs)),
  rebuild: ({ checkout, data, store }) =>
    store.withCopy(checkout, data, (cluster, directory) => timeRebuild(checkout, cluster, directory)),
  restore,
  putMany: (setting) => onEmpty(setting, (cluster) => timePutMany(cluster, setting)),
  load,
} satisfies Record<string, (setting: Setting) => Promise<Outcome>>;
