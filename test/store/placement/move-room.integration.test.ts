import { DISK_RESERVE_BYTES } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import { testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import type { StoreReport } from '../../../packages/store/src/admin/status/report.ts';
import { moveShortage } from '../../../packages/store/src/background/move-space.ts';
import { Model, SHARD_BYTES, SHARDS } from '../../support/store/placement-model.ts';

function reportWithRoomFor(storeId: string, shards: number): Map<string, StoreReport> {
  const serving = Array.from({ length: SHARDS }, (_, shard) => ({ shard, bytes: SHARD_BYTES }));
  const vitals = { diskFreeBytes: DISK_RESERVE_BYTES + 2 * shards * SHARD_BYTES + 1 };
  return new Map([[storeId, { vitals, replicas: [{ serving }] } as unknown as StoreReport]]);
}

test('a store needs room for all new shards, but only for the concurrent moves of those that it has', () => {
  const model = new Model(4);
  model.start({ kind: 'join', groups: { 1: ['s1', 's2', 's3'] } });
  model.settle();
  const { group, config } = model.controller;
  const join = group.preview({ kind: 'join', groups: [{ gid: 2, stores: ['s2', 's3', 's4'] }] });
  const shard = join.after.shards.findIndex(({ intent }) => intent === undefined);
  const laterMove = group.preview({ kind: 'move', shard, gid: 2 }, join.after);
  for (const [change, store, shards] of [
    [join, 's4', SHARDS / 2],
    [join, 's2', config.policy.movesPerStore],
    [laterMove, 's4', SHARDS / 2 + 1],
  ] as const) {
    expect(moveShortage(change, reportWithRoomFor(store, shards))).toBeUndefined();
    expect(moveShortage(change, reportWithRoomFor(store, shards - 1))).toContain(`store ${store} has`);
  }
  expect(moveShortage(join, reportWithRoomFor('s1', -1))).toBeUndefined();
});

test('join, leave, move and rebalance send no shard to a full store, but its group can leave', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 6 });
  const db = cluster.client();
  const { admin } = db;
  await cluster.run(async () => {
    await Promise.all(Array.from({ length: 60 }, (_, at) => db.put(`key/${at}`, 'value')));
    cluster.kill('s4');
    const { configNumber } = await admin.join({ 2: ['s4'] });
    await admin.cancel(configNumber);
    cluster.restart('s4');
    await cluster.advance(5_000);
    cluster.freeSpace('s4', hostTuning.diskFullBytes);
    const { number } = await admin.config();
    for (const change of [
      () => admin.join({ 3: ['s4'] }),
      () => admin.leave([1]),
      () => admin.move(0, 2),
      () => admin.rebalance(),
    ])
      await expect(change()).rejects.toMatchObject({ reason: 'store-full' });
    expect(await admin.move(0, 2, { plan: true })).toMatchObject({
      message: expect.stringContaining('would be refused'),
      plan: { count: 1 },
    });
    expect((await admin.config()).number).toBe(number);
    expect(await admin.leave([2])).toMatchObject({ changed: true });
  });
});

test.each<[string, Record<string, number>, boolean]>([
  ['all stores are low on space', { s1: 300, s2: 300, s3: 300, s4: 300 }, true],
  ['a store of both groups is low on space', { s2: 300 }, true],
  ['a store of both groups is full', { s2: 250 }, false],
  ['it frees one of two full stores', { s1: 250, s2: 250 }, true],
  ['a quorum of the receiving group is full', { s1: 250, s2: 250, s3: 250 }, false],
  ['it frees a full store at the cost of another', { s1: 250, s4: 250 }, false],
])('a small move when %s (MiB free: %j) is accepted: %s', async (_, free, isAccepted) => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 2 });
  const db = cluster.client();
  await cluster.run(async () => {
    await Promise.all(Array.from({ length: 20 }, (_, at) => db.put(`key/${at}`, 'value')));
    for (const [store, mebibytes] of Object.entries(free)) cluster.freeSpace(store, mebibytes * 2 ** 20);
    await cluster.advance(5_000);
    const join = db.admin.join({ 2: ['s2', 's3', 's4'] });
    if (isAccepted) await join;
    else await expect(join).rejects.toMatchObject({ reason: 'store-full' });
    await cluster.advance(10_000);
    const { shards } = await db.admin.config();
    expect(shards.filter(({ owner }) => owner === 2)).toHaveLength(Number(isAccepted));
  });
});

test.each([250, 400])(
  'a change that frees a store with %i MiB left must not fill the others',
  async (free) => {
    using cluster = testCluster({ stores: 4, groups: 1, shards: 2 });
    const db = cluster.client();
    await cluster.run(async () => {
      await Promise.all(Array.from({ length: 20 }, (_, at) => db.put(`key/${at}`, 'v'.repeat(1_000))));
      cluster.freeSpace('s1', free * 2 ** 20);
      // They are a quorum of both groups, and hold the shard twice during its move.
      for (const store of ['s2', 's3']) cluster.freeSpace(store, hostTuning.diskFullBytes + 1_000);
      await cluster.advance(5_000);
      await expect(db.admin.join({ 2: ['s2', 's3', 's4'] })).rejects.toMatchObject({ reason: 'store-full' });
    });
  },
);

test('a move is refused if one store of the receiving group is full and another is down', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 2 });
  const db = cluster.client();
  await cluster.run(async () => {
    await Promise.all(Array.from({ length: 20 }, (_, at) => db.put(`key/${at}`, 'value')));
    await db.admin.join({ 2: ['s2', 's3', 's4'] });
    await cluster.advance(10_000);
    for (const store of ['s1', 's2']) cluster.freeSpace(store, 250 * 2 ** 20);
    cluster.kill('s4');
    await cluster.advance(5_000);
    const shard = (await db.admin.config()).shards.findIndex(({ owner }) => owner === 1);
    await expect(db.admin.move(shard, 2)).rejects.toMatchObject({ reason: 'store-full' });
  });
});
