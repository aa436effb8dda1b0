import { must } from '@flotilla/base';
import type { TierStatus } from '@flotilla/client';
import { PlainControlCodec } from '@flotilla/transport';
import { encodeTierStatus, limits, readTierStatus } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import {
  COLD_BYTES,
  coldBytes,
  configure,
  counter,
  expectValues,
  FIRST,
  finished,
  run,
  SECOND,
  SIZE,
  start,
  statusWhen,
  storedBytes,
  valueFor,
} from './cold-cluster.ts';

describe('passes', () => {
  test('the election of a placed prefix stays local under a broader rule', () => {
    const cluster = new ClusterFixture({ count: 1, shardCount: 1 });
    for (const store of cluster.stores) store.region = 'eu';
    cluster.serving();
    return cluster.drive(async () => {
      const db = await cluster.connect();
      cluster.until(() => cluster.config.stores.every(({ region }) => region));
      await db.admin.setPlacement(1, { regions: ['eu'] });
      await db.admin.placePrefix('{eu}/', ['eu']);
      for (const name of ['{eu}/boss', 'boss'])
        await db.election(name).campaign(valueFor(name), { ttl: 7_200_000 });
      await db.admin.tierInit('/cold');
      await db.admin.tierSet('flotilla/', 0);
      expect(coldBytes(await run(cluster, db))).toBe(SIZE);
    });
  });

  test('values are offloaded without a request, once they are old enough', () =>
    start({ passIntervalMs: 1_000, sampleIntervalMs: 1_000 }).drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.tierInit('/cold');
      await db.admin.tierSet('', 5_000);
      await db.put(FIRST, valueFor(FIRST));
      cluster.run(4_900);
      expect(counter(cluster, 'coldBytes')).toBe(0);
      cluster.run(3_000);
      expect([counter(cluster, 'coldBytes'), counter(cluster, 'offloadedBytes')]).toEqual([SIZE, SIZE]);
    }));

  test('the first pass offloads what has become old enough since the rule was set, and an idle group takes no samples', () =>
    start().drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.tierInit('/cold');
      cluster.run(1_000);
      await db.put(FIRST, valueFor(FIRST));
      await db.admin.tierSet('', 4_000);
      cluster.run(4_300);
      expect(coldBytes(await run(cluster, db))).toBe(SIZE);
      await db.put(SECOND, valueFor(SECOND));
      cluster.run(2_000);
      const indexes = () => [1, 2].map((gid) => cluster.leader(gid).node.host.replica(gid)?.applied.index);
      const before = indexes();
      cluster.run(3_500);
      expect(indexes()).toEqual(before);
      await db.put('young', valueFor('young'));
      expect(coldBytes(await run(cluster, db))).toBe(2 * SIZE);
    }));

  test('a pass reports an outage, refers to no damaged upload, and continues under a new leader', () =>
    start({ objectBytes: 4 * SIZE }).drive(async (cluster) => {
      const db = await configure(cluster);
      const { objectStore } = cluster;
      const put = objectStore.put.bind(objectStore);
      const hasProblem = (text: string) => (status: TierStatus) =>
        status.groups.length === 2 && status.groups.every(({ problem }) => problem?.includes(text));
      objectStore.isDown = true;
      const request = await db.admin.tierRun();
      await statusWhen(cluster, db, hasProblem('the object store is down'));
      objectStore.put = (name, bytes, done) => put(name, bytes.with(0, 0), done);
      objectStore.isDown = false;
      expect(coldBytes(await statusWhen(cluster, db, hasProblem('other bytes')))).toBe(0);
      objectStore.put = put;
      const leader = cluster.leader(1);
      leader.crash();
      leader.start();
      const status = await finished(cluster, db, request);
      expect([coldBytes(status), storedBytes(cluster)]).toEqual([COLD_BYTES, COLD_BYTES]);
      expect(Math.max(...[...objectStore.objects.values()].map(({ length }) => length))).toBe(4 * SIZE);
      await expectValues(db);
    }));

  test('a run waits for a shard that moves, and plans count local bytes', () =>
    start().drive(async (cluster) => {
      const db = await configure(cluster);
      const gid = 3 - must(cluster.config.shards[0], 'a shard').owner;
      // The first page of a move does not wait for the rate.
      for (const key of cluster.keys(0, 3, 'large')) await db.put(key, new Uint8Array(70_000));
      await db.admin.policy({ moveBytesPerSecond: 1 });
      const { configNumber: id } = await db.admin.move(0, gid);
      cluster.until(() => cluster.shardOf(3 - gid, 0)?.openExport !== undefined);
      await db.admin.pause(id);
      const request = await db.admin.tierRun();
      await statusWhen(cluster, db, ({ groups }) =>
        groups.some(({ problem }) => problem === 'shard 0 is moving'),
      );
      await db.admin.policy({ moveBytesPerSecond: 0 });
      await db.admin.resume(id);
      expect(coldBytes(await finished(cluster, db, request))).toBe(COLD_BYTES);
      await db.deleteRange({ prefix: 'large' });
      const { plan } = await db.admin.move(0, 3 - gid, { plan: true });
      expect(plan?.bytes).toBeLessThan(2 * SIZE);
      await expectValues(db);
    }));
});

test('the status of the largest cluster fits a message', () => {
  const codec = new PlainControlCodec();
  const gids = Array.from({ length: limits.groupsMax }, (_, at) => at + 1);
  const figures = { localBytes: 1, coldBytes: 2, finishedRun: 3, shardsDone: 4, shardsTotal: 5 };
  const statusOf = (problem: string | undefined) => ({
    destination: '/cold',
    rules: [],
    run: 6,
    groups: gids.map((gid) => ({ gid, ...figures, problem })),
    unreachable: gids,
    collection: undefined,
  });
  for (const problem of [undefined, '€'.repeat(2_000)]) {
    const message = codec.encode(encodeTierStatus(statusOf(problem)));
    expect(message.length).toBeLessThan(limits.clientFrameBytes);
    expect(readTierStatus(codec.decode(message))).toEqual(statusOf(problem?.slice(0, 64)));
  }
});
