import { Operations } from '../../../packages/cli/src/bench/operations.ts';
import { type RandomInt, seededRandom } from '../../../packages/cli/src/bench/random.ts';
import { needsPreload, workloads } from '../../../packages/cli/src/bench/workloads.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { shardOfKey } from '../../../test/process/harness/shards.ts';
import { closedLoop } from '../closed-loop.ts';
import { targetOf } from '../db-target.ts';
import type { Load, Measurement, Timing } from '../load.ts';

const COMMIT_KEYS = 1_000;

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
