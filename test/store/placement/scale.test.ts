import { testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { scaleHints } from '../../../packages/cli/src/scale/advice.ts';

test('idle stores are reported until scale has used them, and emptied ones are not', async () => {
  using cluster = testCluster({ stores: 5, groups: 1, shards: 10 });
  const db = cluster.client();
  await cluster.run(async () => {
    expect(await scaleHints(db)).toEqual(['note: stores s4 and s5 hold no data: run flotilla scale']);
    expect(await db.admin.scale({ without: ['s5'] })).toMatchObject({ groups: 4, emptied: ['s5'] });
    expect([1, 2, 3, 4].map((gid) => cluster.leaderOf(gid)).sort()).toEqual(['s1', 's2', 's3', 's4']);
    expect([await scaleHints(db), (await db.admin.scale()).steps]).toEqual([[], []]);
  });
});

test('scale names the store that it waits for, and stops at its signal', async () => {
  using cluster = testCluster({ stores: 4, groups: 1 });
  const { admin } = cluster.client();
  cluster.kill('s4');
  await cluster.run(async () => {
    const stop = new AbortController();
    const scaling = admin.scale({ signal: stop.signal, onProgress: ({ obstacle }) => stop.abort(obstacle) });
    await expect(scaling).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
    expect(stop.signal.reason).toContain('store s4 is down');
    expect((await admin.config()).groups).toHaveLength(1);
  });
});

test('concurrent runs with different targets do not undo each other forever', async () => {
  using cluster = testCluster({ stores: 5, groups: 1, shards: 4 });
  const { admin } = cluster.client();
  await cluster.run(
    async () => {
      const runs = await Promise.allSettled(['s4', 's5'].map((store) => admin.scale({ without: [store] })));
      expect(runs.find(({ status }) => status === 'rejected')).toMatchObject({
        reason: { reason: 'scale-conflict' },
      });
    },
    { withinMs: 30_000 },
  );
});

test('the plan of several drains moves no replica between those stores, and changes nothing', async () => {
  using cluster = testCluster({ stores: 5, groups: 1 });
  const { admin } = cluster.client();
  await cluster.run(async () => {
    const before = await admin.config();
    const { replicas } = await admin.planDrain(['s3', 's4']);
    expect(replicas.toSorted((left, right) => left.gid - right.gid)).toEqual(
      [0, 1].map((gid) => ({ gid, from: 's3', to: 's5' })),
    );
    await expect(admin.planDrain(['s3', 's4', 's5'])).rejects.toMatchObject({ reason: 'too-few-stores' });
    expect(await admin.config()).toEqual(before);
  });
});
