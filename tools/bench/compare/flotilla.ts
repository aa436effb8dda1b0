import { join } from 'node:path';
import { formatCount } from '../../../packages/base/src/index.ts';
import { benchKey } from '../../../packages/cli/src/bench/operations.ts';
import { randomValue } from '../../../packages/cli/src/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import type { Checkout } from '../../../test/compat/checkout.ts';
import { type DevStore, devArgs } from '../../../test/process/harness/cluster.ts';
import { freePorts } from '../../../test/process/harness/resources.ts';
import { settled } from '../../../test/process/harness/shards.ts';
import { pause } from '../../../test/process/harness/waits.ts';
import { closedLoop, type Step } from '../closed-loop.ts';
import type { Load, Measurement, Timing } from '../load.ts';
import { progress } from '../program.ts';
import { diskReadBytes, processorMs } from '../vitals.ts';

/** Starts, fills and measures a local cluster of any checkout, through the client of that checkout. */

/** A scan reads the keys that differ only in their last two digits. */
export const SCAN_RECORDS = 100;
const SCAN_DIGITS = 2;
const FILL_CALLERS = 2_048;
const PROGRESS_MS = 5_000;
const TIMEOUT_MS = 120_000;
const REPLICAS = 3;

export interface Layout {
  readonly stores: number;
  readonly shards: number;
  /** Groups that are spread evenly over the stores, as are their leaders. Default: the groups of `flotilla dev`. */
  readonly groups?: number;
  /** Without `groups`: how many groups `flotilla dev` creates. */
  readonly devGroups?: number;
}

export interface LocalCluster {
  readonly db: Db;
  readonly stores: readonly DevStore[];
}

export interface StoreMeasurement extends Measurement {
  /** CPU time of the store that used the most, per operation of the whole cluster. */
  readonly busiestUs: number;
  /** What all stores read from the disk. More than a few MiB means that the page cache has lost part of the data. */
  readonly diskReadMib: number;
}

/** Runs a cluster in `directory`, which may hold the data of an earlier run with the same layout. */
export async function withCluster<T>(
  checkout: Checkout,
  directory: string,
  { stores, shards, groups, devGroups }: Layout,
  use: (cluster: LocalCluster) => Promise<T>,
): Promise<T> {
  const created = groups === undefined ? devGroups : 0;
  const args = [`--shards=${shards}`, ...(created === undefined ? [] : [`--groups=${created}`])];
  const dev = checkout.spawn(devArgs(join(directory, 'dev'), await freePorts(stores), stores, args));
  try {
    const ready = await dev.event('ready');
    const { connect } = await checkout.import('@flotilla/client');
    await using db = await connect({ endpoints: ready.endpoints as string[], timeoutMs: TIMEOUT_MS });
    if (groups !== undefined) await spreadGroups(db, stores, groups);
    return await use({ db, stores: ready.stores as DevStore[] });
  } finally {
    await dev.stop();
  }
}

/** Stores on one host do not balance their leaders, so this does what separate machines would. */
async function spreadGroups(db: Db, stores: number, groups: number): Promise<void> {
  const places = Array.from({ length: groups }, (_, group) =>
    Array.from({ length: REPLICAS }, (_, at) => `s${1 + ((group * REPLICAS + at) % stores)}`),
  );
  await db.admin.join(Object.fromEntries(places.map((ids, group) => [group + 1, ids])));
  await settled(db, TIMEOUT_MS);
  for (const [group, ids] of places.entries())
    await db.admin.transferLeader(
      group + 1,
      ids[Math.floor((group * REPLICAS) / stores) % REPLICAS] as string,
    );
}

/** Writes every key of the load once. */
export async function fill(db: Db, { keys, valueBytes }: Load): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < keys) await db.put(benchKey(next++), randomValue(valueBytes));
  };
  const report = (): void => progress(`    loaded ${formatCount(next)} of ${formatCount(keys)} keys`);
  const timer = setInterval(report, PROGRESS_MS);
  await Promise.all(Array.from({ length: FILL_CALLERS }, caller)).finally(() => clearInterval(timer));
}

function expectRecords(found: number, expected: number): void {
  if (found !== expected) throw new Error(`read ${found} records instead of ${expected}: keys are missing`);
}

function stepOf(db: Db, { workload, keys, valueBytes }: Load): Step {
  switch (workload) {
    case 'put':
      return (random) => db.put(benchKey(random(keys)), randomValue(valueBytes));
    case 'get':
      return (random) => db.get(benchKey(random(keys))).then((record) => expectRecords(record ? 1 : 0, 1));
    case 'scan':
      return async (random) => {
        let found = 0;
        for await (const _ of db.scan({ prefix: benchKey(random(keys)).subarray(0, -SCAN_DIGITS) })) found++;
        expectRecords(found, SCAN_RECORDS);
      };
    default:
      throw new Error(`only puts, gets and scans are compared, not ${workload}`);
  }
}

/** What the stores used during the measurement. `cores` is that of the busiest store. */
async function usageOf(
  stores: readonly DevStore[],
  timing: Timing,
): Promise<{ cores: number; readBytes: number }> {
  const readBytes = (): number => stores.reduce((sum, { pid }) => sum + diskReadBytes(pid), 0);
  await pause(timing.warmupSeconds * 1000);
  const [startedAt, readBefore] = [performance.now(), readBytes()];
  const before = stores.map(({ pid }) => processorMs(pid));
  await pause(timing.seconds * 1000);
  const usedMs = stores.map(({ pid }, at) => processorMs(pid) - (before[at] as number));
  return {
    cores: Math.max(...usedMs) / (performance.now() - startedAt),
    readBytes: readBytes() - readBefore,
  };
}

export async function measure(
  { db, stores }: LocalCluster,
  load: Load,
  timing: Timing,
): Promise<StoreMeasurement> {
  const [found, { cores, readBytes }] = await Promise.all([
    closedLoop(load.callers, timing, stepOf(db, load)),
    usageOf(stores, timing),
  ]);
  return { ...found, busiestUs: (1e6 * cores) / found.opsPerSecond, diskReadMib: readBytes / 2 ** 20 };
}
