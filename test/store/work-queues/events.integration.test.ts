import { Prng, utf8Encode, Xxh64 } from '@flotilla/base';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { expect, test } from 'vitest';
import { listQueues, prefixesOf, restartAll, scrape, startCluster, withDb } from './fixture.ts';

const MAIL = 'shop/queue/{mail}/';
const timer = (prefix: string, id: number): [string, string] => [
  `${prefix}t/${'1'.padStart(15, '0')}/${id}`,
  '{}',
];

test('a queue is reported once after a leader change, a move, a partition and a crash', async () => {
  const cluster = startCluster();
  await withDb(cluster, (db) => db.namespace('shop/').queue('mail').add(1));
  const { shard } = shardMapOf(cluster.config).locate(utf8Encode(MAIL), new Xxh64());
  const owner = (): number => cluster.config.shards[shard]?.owner ?? 0;
  const other = (): string => (cluster.leader(owner()).id === 's2' ? 's3' : 's2');
  const expectOnce = async (): Promise<void> => {
    expect(scrape(cluster).length).toBeLessThan(2);
    const list = await listQueues(cluster);
    expect([prefixesOf(list), list.unreadShards, scrape(cluster)]).toEqual([[MAIL], 0, [MAIL]]);
  };
  await expectOnce();
  cluster.lead(owner(), other());
  await expectOnce();
  cluster.move(shard, 3 - owner());
  cluster.settled();
  await expectOnce();

  cluster.lead(owner(), other());
  cluster.run(30_000);
  const { id } = cluster.leader(owner());
  cluster.block(new RegExp(`^${id}`), new RegExp(`^s(?!${id.slice(1)})`));
  cluster.run(30_000);
  expect(scrape(cluster)).toEqual([MAIL]);
  cluster.unblock();
  cluster.run(10_000);

  for (const down of ['s2', 's3']) cluster.store(down).crash();
  cluster.run(30_000);
  expect(await listQueues(cluster)).toMatchObject({ queues: [], unreadShards: 4 });
});

test.each(['hash', 'range'] as const)(
  'queues are found among other keys after a restart, in the %s layout',
  { tags: 'release' },
  async (layout) => {
    const cluster = startCluster({ layout });
    const random = new Prng(1);
    const id = (): string => Uint8Array.from({ length: 8 }, () => random.below(256)).toHex();
    const folders = ['', 'sessions/', 'shop/orders/', 'shop/', 'shop/users/', 'app:eu:cart:'];
    const prefixes = ['', 'shop/', 'shop/eu/', 'app:eu:', 'x', '{t}/']
      .map((namespace) => `${namespace}queue/{mail}/`)
      .sort();
    await withDb(cluster, async (db) => {
      for (const folder of folders)
        await db.putMany(Array.from({ length: 8_000 }, () => [folder + id(), '']));
      await db.putMany(prefixes.map((prefix) => timer(prefix, 1)));
    });
    restartAll(cluster);
    const list = await listQueues(cluster);
    expect(prefixesOf(list)).toEqual(prefixes);
    expect(list.partlySearchedShards).toBeGreaterThan(0);
  },
);

test.each(['its next write', 'further requests'])(
  'a queue that the search misses appears with %s',
  async (cause) => {
    const cluster = startCluster({ layout: 'range' });
    const nested = 'tenants/15590/queue/{mail}/';
    await withDb(cluster, async (db) => {
      await db.putMany(Array.from({ length: 40_000 }, (_, at) => [`tenants/${10_000 + at}/name`, '']));
      await db.putMany([timer(nested, 1)]);
    });
    restartAll(cluster);
    expect(await listQueues(cluster)).toMatchObject({ queues: [], partlySearchedShards: 1 });
    if (cause === 'its next write') {
      await withDb(cluster, (db) => db.putMany([timer(nested, 2)]));
      expect((await listQueues(cluster)).queues).toMatchObject([{ due: 2 }]);
      return;
    }
    for (let request = 0; request < 25; request++) {
      cluster.run(1_100);
      await listQueues(cluster);
    }
    expect(await listQueues(cluster)).toMatchObject({ queues: [{ due: 1 }], partlySearchedShards: 0 });
  },
);

test('counts and lists stop at their limits, and groups stay quiescent', async () => {
  const cluster = startCluster({ layout: 'range' });
  const addJobs = (from: number, count: number) =>
    withDb(cluster, (db) => db.putMany(Array.from({ length: count }, (_, at) => timer(MAIL, from + at))));
  await addJobs(0, 9_999);
  expect((await listQueues(cluster)).queues).toMatchObject([{ due: 9_999, countMax: 10_000 }]);
  await addJobs(9_999, 2);
  expect((await listQueues(cluster)).queues).toMatchObject([{ due: 10_000, countMax: 10_000 }]);

  const addQueues = (from: number, count: number) =>
    withDb(cluster, (db) =>
      db.putMany(Array.from({ length: count }, (_, at) => timer(`queue/{${from + at}}/`, 1))),
    );
  const sizes = async () => {
    const { queues, isTruncated } = await listQueues(cluster);
    return [queues.length, isTruncated, scrape(cluster).length];
  };
  await addQueues(0, 499);
  expect(await sizes()).toEqual([500, false, 500]);
  await addQueues(499, 1);
  expect(await sizes()).toEqual([500, true, 501]);
  await addQueues(500, 600);
  expect(await sizes()).toEqual([500, true, 1_000]);
  // The queues for which the group had no room are found once it has.
  await withDb(cluster, (db) => db.deleteRange({ from: 'queue/{2', to: 'queue/|' }));
  expect(await sizes()).toEqual([213, false, 213]);

  cluster.run(60_000);
  const awake = () => cluster.stores.map(({ node }) => node.stats().replicas - node.stats().quiesced);
  expect(awake()).toEqual([0, 0, 0]);
  scrape(cluster);
  expect(awake()).toEqual([0, 0, 0]);
});
