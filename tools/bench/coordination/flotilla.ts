import { Latencies } from '../../../packages/cli/src/bench/latencies.ts';
import { Operations } from '../../../packages/cli/src/bench/operations.ts';
import { type RandomInt, seededRandom } from '../../../packages/cli/src/bench/random.ts';
import { needsPreload, workloads } from '../../../packages/cli/src/bench/workloads.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { shardOfKey } from '../../../test/process/harness/shards.ts';
import { targetOf } from '../db-target.ts';
import type { Load, Measurement, Timing } from './load.ts';

/** Measures Flotilla by the rules of the etcd driver. */

const COMMIT_KEYS = 1_000;

/** One operation. It calls `restartClock` to exclude its work so far from its latency. */
type Step = (random: RandomInt, restartClock: () => void) => Promise<unknown>;

/** Unlike `flotilla bench`, ignores operations that complete after the end, and stops at the first error. */
async function closedLoop(callers: number, timing: Timing, step: Step): Promise<Measurement> {
  const begin = performance.now() + timing.warmupSeconds * 1000;
  const end = begin + timing.seconds * 1000;
  const latencies = new Latencies();
  const caller = async (_: unknown, number: number): Promise<number> => {
    const random = seededRandom(number + 1);
    let startedAt = performance.now();
    const restartClock = (): void => {
      startedAt = performance.now();
    };
    for (let count = 0; ; ) {
      await step(random, restartClock);
      const now = performance.now();
      if (now > end) return count;
      if (now > begin) {
        latencies.add(now - startedAt);
        count++;
      }
      startedAt = now;
    }
  };
  const counts = await Promise.all(Array.from({ length: callers }, caller));
  return {
    opsPerSecond: counts.reduce((sum, count) => sum + count) / timing.seconds,
    p50Ms: latencies.percentileMs(50),
    p99Ms: latencies.percentileMs(99),
    served: counts.filter((count) => count > 0).length / callers,
  };
}

export async function measureLoad(db: Db, load: Load, timing: Timing): Promise<Measurement> {
  const workload = workloads[load.workload];
  const operations = new Operations({ ...load, workload, distribution: 'uniform' });
  const target = targetOf(db);
  if (needsPreload(workload)) await operations.preload(target, seededRandom(7));
  return closedLoop(load.callers, timing, (random) => operations.run(target, random));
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

/** Measures a load while other keys are watched. The feeds of those keys remain afterwards. */
export async function measureBesideWatches(
  db: Db,
  watches: number,
  load: Load,
  timing: Timing,
): Promise<Measurement> {
  const started = Array.from({ length: watches }, (_, at) => db.watch({ key: `idle-${at}` }));
  try {
    await Promise.all(started.map(({ ready }) => ready));
    return await measureLoad(db, load, timing);
  } finally {
    await Promise.all(started.map(async (watch) => watch[Symbol.asyncIterator]().return?.()));
  }
}
