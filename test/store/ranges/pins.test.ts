import type { Db } from '@flotilla/client';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

const groups = [['s1'], ['s1'], ['s1']];

async function pinsOf(db: Db): Promise<number[]> {
  return (await db.admin.shards()).flatMap(({ shard, pinned }) => (pinned ? [shard] : []));
}

test.each(['hash', 'range'] as const)('the %s layout lists pins, and unpin moves nothing', (layout) =>
  ClusterFixture.start({ layout, count: 1, groups }).drive(async (cluster) => {
    const db = await cluster.connect();
    await db.admin.policy({ auto: false });
    if (layout === 'range') for (const key of ['g', 'm']) await db.admin.splitAt(key);
    for (const shard of [0, 1, 2]) await db.admin.move(shard, cluster.config.shards[shard]?.owner ?? 0);
    const { shards } = cluster.config;
    expect(await pinsOf(db)).toEqual([0, 1, 2]);
    await expect(db.admin.unpin(undefined as never)).rejects.toThrow('shard');
    await expect(db.admin.unpin(1, { plan: true } as never)).rejects.toThrow('plan');
    await db.admin.unpin(1);
    expect(await pinsOf(db)).toEqual([0, 2]);
    await db.admin.unpin('all');
    expect((await db.admin.config()).shards).toEqual(shards.map((record) => ({ ...record, pinned: false })));
  }),
);

test('the ranges that grow out of a moved one spread over the groups', () =>
  ClusterFixture.start({ layout: 'range', count: 1, groups }).drive(async (cluster) => {
    const db = await cluster.connect();
    await db.admin.move(0, 2);
    await db.admin.policy({ splitBytes: 16_384 });
    await db.putMany(Array.from({ length: 100 }, (_, at) => [`k${at}`, 'x'.repeat(1_000)] as const));
    const owners = (): number[] => cluster.config.shards.map(({ owner }) => owner);
    cluster.until(() => new Set(owners()).size === groups.length, 120_000);
    expect([owners()[0], await pinsOf(db)]).toEqual([2, [0]]);
  }));
