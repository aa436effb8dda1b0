import type { Db } from '@flotilla/client';
import { backupEntry } from '@flotilla/kv';
import { BackupStep } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { proposeEntry } from '../../support/store/moves.ts';

const RATE = 100_000;
const VALUE = 'x'.repeat(10_000);

function scenario(
  title: string,
  groups: string[][],
  program: (cluster: ClusterFixture, db: Db) => Promise<void>,
) {
  test(title, () =>
    ClusterFixture.start({ shardCount: 2, groups }).drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.policy({ moveBytesPerSecond: RATE });
      await program(cluster, db);
      expect(cluster.fatal()).toEqual([]);
    }),
  );
}

const ONE_GROUP = [['s1', 's2', 's3']];
const fill = (db: Db, keys: readonly string[]) => db.putMany(keys.map((key) => [key, VALUE] as const));
const hasSplit = (cluster: ClusterFixture, gid: number, shard: number) =>
  cluster.shardOf(gid, shard)?.depth === 1;
const sleep = (cluster: ClusterFixture, ms: number) =>
  new Promise<void>((resolve) => cluster.time.set(ms, resolve));

/** Returns a hash tag of the shard. */
function tagOf(cluster: ClusterFixture, shard: number): string {
  return `{${cluster.keys(shard, 1)[0]}}`;
}

scenario(
  'a split keeps its pace while ascending inserts exceed the move rate',
  ONE_GROUP,
  async (cluster, db) => {
    const tag = tagOf(cluster, 0);
    let count = 0;
    const next = () => `${tag}${100_000 + count++}`;
    await fill(db, Array.from({ length: 40 }, next));
    await db.admin.doubleShards({ from: 2 });
    let ms = 0;
    // Four times the move rate.
    for (; ms < 10_000 && !hasSplit(cluster, 1, 0); ms += 25)
      await Promise.all([db.put(next(), VALUE), sleep(cluster, 25)]);
    expect(ms).toBeGreaterThan(2_500);
    expect(ms).toBeLessThan(5_000);
    expect(await db.count()).toBe(count);
  },
);

scenario('events are copied at the move rate', ONE_GROUP, async (cluster, db) => {
  const [key = ''] = cluster.keys(0, 1);
  const watch = db.watch({ prefix: '' });
  await watch.ready;
  for (let at = 0; at < 40; at++) await db.put(key, VALUE);
  await db.admin.doubleShards({ from: 2 });
  expect(cluster.until(() => hasSplit(cluster, 1, 0))).toBeGreaterThan(2_500);
});

scenario('writes during a pause do not speed up the copy afterwards', ONE_GROUP, async (cluster, db) => {
  const keys = cluster.keys(0, 60);
  await fill(db, keys);
  const { configNumber } = await db.admin.doubleShards({ from: 2 });
  cluster.until(() => cluster.shardOf(1, 0)?.split !== undefined);
  await db.admin.pause(configNumber);
  await fill(db, keys);
  cluster.run(500);
  await db.admin.resume(configNumber);
  expect(cluster.until(() => hasSplit(cluster, 1, 0))).toBeGreaterThan(3_500);
});

scenario('a shard waits for its own backup mark only', ONE_GROUP, async (cluster, db) => {
  await fill(db, cluster.keys(0, 20));
  await db.admin.doubleShards({ from: 2 });
  proposeEntry(cluster, 1, backupEntry({ step: BackupStep.mark, attempt: 1 }));
  cluster.run(9_000);
  expect((await db.admin.status()).problems.map(({ what }) => what)).toContainEqual(
    expect.stringContaining('waiting for a backup'),
  );
  proposeEntry(cluster, 1, backupEntry({ step: BackupStep.unmark, attempt: 1, shard: 0 }));
  cluster.run(200);
  expect([hasSplit(cluster, 1, 0), hasSplit(cluster, 1, 1)]).toEqual([true, false]);
});

test('a split proposes nothing while the home of an intent is unavailable', () =>
  ClusterFixture.start({ count: 5, shardCount: 2, groups: [['s4'], ['s5']] }).drive(async (cluster) => {
    const db = await cluster.connect();
    const keys = [0, 1].flatMap((shard) => cluster.keys(shard, 1));
    const writes = keys.map((key) => ({ type: 'put', key, value: 'v' }) as const);
    await db.atomic({ writes });
    await sleep(cluster, 1_000);
    const intentsOf = (gid: number) =>
      cluster.dataGroup(cluster.leader(gid), gid)?.transactions.open().intents;
    const commit = db.atomic({ writes }).catch(() => {});
    let gid: number | undefined;
    for (; gid === undefined; gid = [1, 2].find((each) => intentsOf(each)?.length === 1))
      await sleep(cluster, 0);
    const home = cluster.leader(3 - gid);
    home.crash();
    await db.admin.doubleShards({ from: 2 });
    await commit;
    cluster.run(6_000);
    const applied = () => cluster.leader(gid).node.host.replica(gid)?.applied.index;
    const before = applied() ?? 0;
    cluster.run(2_000);
    expect(applied()).toBeLessThan(before + 10);
    expect((await db.admin.status()).problems.map(({ what }) => what)).toContainEqual(
      expect.stringContaining('waiting for unfinished transactions'),
    );
    home.start();
    cluster.until(() => cluster.config.shards.length === 4);
  }));
