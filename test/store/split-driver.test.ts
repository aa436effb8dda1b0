import type { Db } from '@flotilla/client';
import { backupEntry } from '@flotilla/kv';
import { BackupStep } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { AuthBench } from './auth-bench.ts';

const RATE = 100_000;
const VALUE = 'x'.repeat(10_000);

function scenario(title: string, groups: string[][], program: (bench: AuthBench, db: Db) => Promise<void>) {
  test(title, () =>
    new AuthBench({ shardCount: 2, groups }).drive(async (bench) => {
      const db = await bench.connect();
      await db.admin.policy({ moveBytesPerSecond: RATE });
      await program(bench, db);
      expect(bench.fatal()).toEqual([]);
    }),
  );
}

const ONE_GROUP = [['s1', 's2', 's3']];
const fill = (db: Db, keys: readonly string[]) => db.putMany(keys.map((key) => [key, VALUE] as const));
const hasSplit = (bench: AuthBench, gid: number, shard: number) => bench.shardOf(gid, shard)?.depth === 1;
const sleep = (bench: AuthBench, ms: number) => new Promise<void>((resolve) => bench.time.set(ms, resolve));

/** Returns a hash tag of the shard. */
function tagOf(bench: AuthBench, shard: number): string {
  return `{${bench.keys(shard, 1)[0]}}`;
}

scenario(
  'a split keeps its pace while ascending inserts exceed the move rate',
  ONE_GROUP,
  async (bench, db) => {
    const tag = tagOf(bench, 0);
    let count = 0;
    const next = () => `${tag}${100_000 + count++}`;
    await fill(db, Array.from({ length: 40 }, next));
    await db.admin.doubleShards({ from: 2 });
    let ms = 0;
    // Four times the move rate.
    for (; ms < 10_000 && !hasSplit(bench, 1, 0); ms += 25)
      await Promise.all([db.put(next(), VALUE), sleep(bench, 25)]);
    expect(ms).toBeGreaterThan(2_500);
    expect(ms).toBeLessThan(5_000);
    expect(await db.count()).toBe(count);
  },
);

scenario('events are copied at the move rate', ONE_GROUP, async (bench, db) => {
  const [key = ''] = bench.keys(0, 1);
  const watch = db.watch({ prefix: '' });
  await watch.ready;
  for (let at = 0; at < 40; at++) await db.put(key, VALUE);
  await db.admin.doubleShards({ from: 2 });
  expect(bench.until(() => hasSplit(bench, 1, 0))).toBeGreaterThan(2_500);
});

scenario('writes during a pause do not speed up the copy afterwards', ONE_GROUP, async (bench, db) => {
  const keys = bench.keys(0, 60);
  await fill(db, keys);
  const { configNumber } = await db.admin.doubleShards({ from: 2 });
  bench.until(() => bench.shardOf(1, 0)?.split !== undefined);
  await db.admin.pause(configNumber);
  await fill(db, keys);
  bench.run(500);
  await db.admin.resume(configNumber);
  expect(bench.until(() => hasSplit(bench, 1, 0))).toBeGreaterThan(3_500);
});

scenario('a shard waits for its own backup mark only', ONE_GROUP, async (bench, db) => {
  await fill(db, bench.keys(0, 20));
  await db.admin.doubleShards({ from: 2 });
  bench.proposeEntry(1, backupEntry({ step: BackupStep.mark, attempt: 1 }));
  bench.run(9_000);
  expect((await db.admin.status()).problems.map(({ what }) => what)).toContainEqual(
    expect.stringContaining('waiting for a backup'),
  );
  bench.proposeEntry(1, backupEntry({ step: BackupStep.unmark, attempt: 1, shard: 0 }));
  bench.run(200);
  expect([hasSplit(bench, 1, 0), hasSplit(bench, 1, 1)]).toEqual([true, false]);
});

test('a split proposes nothing while the home of an intent is unavailable', () =>
  new AuthBench({ count: 5, shardCount: 2, groups: [['s4'], ['s5']] }).drive(async (bench) => {
    const db = await bench.connect();
    const keys = [0, 1].flatMap((shard) => bench.keys(shard, 1));
    const writes = keys.map((key) => ({ type: 'put', key, value: 'v' }) as const);
    await db.atomic({ writes });
    await sleep(bench, 1_000);
    const intentsOf = (gid: number) => bench.dataGroup(bench.leader(gid), gid)?.transactions.open().intents;
    const commit = db.atomic({ writes }).catch(() => {});
    let gid: number | undefined;
    for (; gid === undefined; gid = [1, 2].find((each) => intentsOf(each)?.length === 1))
      await sleep(bench, 0);
    const home = bench.leader(3 - gid);
    home.crash();
    await db.admin.doubleShards({ from: 2, force: true });
    await commit;
    bench.run(6_000);
    const applied = () => bench.leader(gid).node.host.replica(gid)?.applied.index;
    const before = applied() ?? 0;
    bench.run(2_000);
    expect(applied()).toBeLessThan(before + 10);
    expect((await db.admin.status()).problems.map(({ what }) => what)).toContainEqual(
      expect.stringContaining('waiting for unfinished transactions'),
    );
    home.start();
    bench.until(() => bench.config.shards.length === 4);
  }));
