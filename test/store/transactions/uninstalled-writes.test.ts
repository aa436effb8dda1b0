import { ConflictError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

test('no condition holds for the version of a write that a snapshot has before it is installed', () =>
  ClusterFixture.start({ shardCount: 2, groups: TWO_GROUPS }).drive(async (cluster) => {
    cluster.lead(1, 's1');
    cluster.lead(2, 's2');
    const db = await cluster.connect();
    const keys = [0, 1].map((shard) => cluster.keys(shard, 1)[0] as string);
    await db.getMany(keys);
    cluster.block(/s1/, /s2/);
    await db.atomic({ writes: keys.map((key) => ({ type: 'put', key, value: '1' })) });
    await using snapshot = await db.snapshot({ prefix: '' });
    const records = [...(await snapshot.scan().toArray()), ...(await snapshot.keys().toArray())];
    expect(records.filter(({ version }) => version === 1).length).toBeGreaterThanOrEqual(2);
    cluster.unblock();
    await db.deleteMany(keys);
    for (const { key, version, createVersion } of records) {
      await expect(db.put(key, '2', { ifVersion: version })).rejects.toThrow(ConflictError);
      await expect(db.atomic({ checks: [{ key, createVersion }], writes: [] })).rejects.toThrow(
        ConflictError,
      );
    }
  }));

test('that version fails as a condition also while the stored record still has the version 1', () =>
  ClusterFixture.start({ shardCount: 2, groups: TWO_GROUPS }).drive(async (cluster) => {
    cluster.lead(1, 's1');
    cluster.lead(2, 's2');
    const db = await cluster.connect();
    const keys = [0, 1].map((shard) => cluster.keys(shard, 1)[0] as string);
    for (const key of keys) expect((await db.put(key, 'old')).version).toBe(1);
    cluster.block(/s1/, /s2/);
    await db.atomic({ writes: keys.map((key) => ({ type: 'put', key, value: 'new' })) });
    await using snapshot = await db.snapshot({ prefix: '' });
    const { key = '' } = (await snapshot.scan().toArray()).find(({ version }) => version === 1) ?? {};
    const writes = Promise.allSettled([
      db.put(key, 'lost', { ifVersion: 1 }),
      db.atomic({ checks: [{ key, version: 1 }], writes: [{ type: 'delete', key }] }),
    ]);
    cluster.run(100);
    cluster.unblock();
    expect(await writes).toMatchObject(keys.map(() => ({ reason: expect.any(ConflictError) })));
    expect((await db.get(key))?.text()).toBe('new');
  }));
