import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Operations } from '../../../packages/cli/src/measure/bench/operations.ts';
import type { RandomInt } from '../../../packages/cli/src/measure/bench/random.ts';
import { needsPreload, workloads } from '../../../packages/cli/src/measure/bench/workloads.ts';
import type { Db, Watch } from '../../../packages/client/src/index.ts';
import type { Store } from '../../../test/support/process/server.ts';
import { shardOfKey } from '../../../test/support/process/shards.ts';
import { closedLoop, type Step } from '../lib/closed-loop.ts';
import { targetOf } from '../lib/db-target.ts';
import type { Load, Measurement, Timing } from '../lib/load.ts';
import { memoryMiB } from '../lib/vitals.ts';

const COMMIT_KEYS = 1_000;
const WATCH_OPENERS = 64;

export interface Subject {
  readonly db: Db;
  readonly stores: readonly Store[];
  /** Opens another client. */
  connect(): Promise<Db>;
}

/** A measurement, and the figures that only some cases have. */
export interface Found extends Measurement {
  /** Calls that ended with an unknown outcome. */
  readonly unknown?: number;
  readonly overtaken?: number;
  /** CPU time of all servers per event that a watcher received. */
  readonly eventUs?: number;
  /** Per watch: the time to open all of them, and the growth of a store's resident memory and of the client's objects. */
  readonly openMs?: number;
  readonly storeKiB?: number;
  readonly clientKiB?: number;
}

/** Stores the keys that the load reads, and returns its operation. */
export async function prepareLoad(db: Db, load: Load): Promise<Step> {
  const workload = workloads[load.workload];
  const operations = new Operations({ ...load, workload, distribution: 'uniform' });
  const target = targetOf(db);
  if (needsPreload(workload)) await operations.preload(target);
  return (random) => operations.run(target, random);
}

export async function measureLoad(db: Db, load: Load, timing: Timing): Promise<Measurement> {
  return closedLoop(load.callers, timing, await prepareLoad(db, load));
}

/** Times only the commits of one caller, each of which validates and writes two keys in different shards. */
export async function measureCommits(db: Db, groups: 1 | 2, timing: Timing): Promise<Measurement> {
  const { shards } = await db.admin.config();
  const accounts = Array.from({ length: COMMIT_KEYS }, (_, at) => {
    const key = `commit-${at}`;
    const shard = shardOfKey(key, shards.length);
    return { key, shard, gid: shards[shard]?.owner };
  });
  await Promise.all(accounts.map(({ key }) => db.put(key, '0')));
  const choosePair = (random: RandomInt): string[] => {
    for (;;) {
      const pair = [0, 1].flatMap(() => accounts[random(COMMIT_KEYS)] ?? []);
      const distinct = (field: 'shard' | 'gid'): number => new Set(pair.map((each) => each[field])).size;
      if (distinct('shard') === 2 && distinct('gid') === groups) return pair.map(({ key }) => key);
    }
  };
  return closedLoop(1, timing, async (random, restartClock) => {
    const keys = choosePair(random);
    const tx = db.begin();
    await tx.getMany(keys);
    for (const key of keys) tx.put(key, '1');
    restartClock();
    await tx.commit();
  });
}

/** Measures a load while other keys or prefixes are watched, and what each watch costs. Their feeds remain afterwards. */
export async function measureBesideWatches(
  { db, stores }: Subject,
  kind: 'key' | 'prefix',
  count: number,
  load: Load,
  timing: Timing,
): Promise<Found> {
  const storesMiB = (): number => stores.reduce((sum, store) => sum + memoryMiB(store), 0) / stores.length;
  const before = { ms: performance.now(), storesMiB: storesMiB(), clientBytes: retainedBytes() };
  const watches: Watch[] = [];
  const failures: unknown[] = [];
  const opener = async (): Promise<void> => {
    while (watches.length < count) {
      const name = `idle-${kind}-${watches.length}/`;
      const watch = db.watch(kind === 'key' ? { key: name } : { prefix: name });
      watches.push(watch);
      await watch.ready;
      // A watch polls only while it is read.
      watch[Symbol.asyncIterator]()
        .next()
        .catch((error) => failures.push(error));
    }
  };
  try {
    await Promise.all(Array.from({ length: WATCH_OPENERS }, opener));
    const cost = {
      openMs: (performance.now() - before.ms) / count,
      storeKiB: (1024 * (storesMiB() - before.storesMiB)) / count,
      clientKiB: (retainedBytes() - before.clientBytes) / 1024 / count,
    };
    const found = await measureLoad(db, load, timing);
    if (failures.length > 0) throw failures[0];
    return { ...found, ...cost };
  } finally {
    await Promise.all(watches.map(async (watch) => watch[Symbol.asyncIterator]().return?.()));
  }
}

/** The JavaScript objects and buffers of this process that are in use. */
function retainedBytes(): number {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
