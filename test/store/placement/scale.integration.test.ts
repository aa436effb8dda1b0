import { DISK_RESERVE_BYTES } from '@flotilla/base';
import { testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { scaleHints } from '../../../packages/cli/src/cluster/scale/advice.ts';
import { planLines } from '../../../packages/cli/src/cluster/scale/text.ts';
import { type CopyStatus, StallDetector } from '../../../packages/client/src/admin/scale/stall.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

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

test('scale is not advised while it would wait for a store', async () => {
  using cluster = testCluster({ stores: 5, groups: 1 });
  cluster.kill('s4');
  await cluster.advance(10_000);
  await cluster.run(async () => {
    const db = cluster.client();
    expect([(await db.admin.status()).health, await scaleHints(db)]).toEqual(['healthy', []]);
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

test('scale names the full disks that stop its copies', async () => {
  const cluster = ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS });
  cluster.fill(Array.from({ length: 20 }, (_, at) => [`k${at}`, 'value']));
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    const stop = new AbortController();
    const scaling = admin.scale({
      groups: 1,
      signal: stop.signal,
      onStep() {
        for (const store of cluster.stores) store.freeBytes = 1e6;
      },
      onProgress({ obstacle }) {
        if (obstacle === undefined) cluster.run(10_000);
        else stop.abort(obstacle);
      },
    });
    await expect(scaling).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
    expect(stop.signal.reason).toMatch(/^nothing was copied.*store s\d/);
  });
});

test('scale, replicas and drain need the same space for the one shard that holds all data', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 8 });
  const db = cluster.client();
  const { admin } = db;
  await cluster.run(async () => {
    // A join moves the lowest shards.
    let key = 'k';
    while ((await admin.where(key)).shard !== 0) key += 'k';
    await db.put(key, 'x'.repeat(102_400 - key.length));
    const calls = [
      () => admin.scale({ groups: 2, plan: true }),
      () => admin.setReplicas(1, ['s1', 's2', 's4'], { plan: true }),
      () => admin.drain('s3', { plan: true }),
    ] as const;
    cluster.freeSpace('s4', DISK_RESERVE_BYTES + 204_800);
    for (const call of calls) await expect(call()).rejects.toThrow(/store s4 has .* to receive 100 KiB/);
    cluster.freeSpace('s4', DISK_RESERVE_BYTES + 204_801);
    for (const call of calls) await call();
    expect(planLines(await calls[0]()).slice(0, 3)).toEqual([
      'plan: create group 2 on s1, s2 and s4, and spread the shards over all groups',
      'plan: wait for the copies, then balance the leaders',
      'result: 2 groups on 4 stores, after copying about 300 KiB',
    ]);
  });
});

test('a slow move or snapshot is not reported as a stall', async () => {
  const stalls = new StallDetector();
  const snapshotBytes = [0, 0, 0, 1, 1, 1];
  const stalled: boolean[] = [];
  for (const [at, bytes] of [0, 0, 1, 1, 1, 2].entries()) {
    const groups = [{ incoming: { snapshot: { bytes: snapshotBytes[at] } } }];
    const status = { groups, problems: [] } as unknown as CopyStatus;
    stalled.push((await stalls.observe(20_000 * at, 2, status, async () => [{ bytes }])) !== undefined);
  }
  expect(stalled).toEqual([false, false, false, false, true, false]);
});

test('a run ends if another client keeps undoing its steps', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 4 });
  const { admin } = cluster.client();
  await cluster.run(async () => {
    const scaling = admin.scale({ without: ['s4'], groups: 1, onStep: () => void admin.undrain('s4') });
    await expect(scaling).rejects.toMatchObject({ reason: 'scale-conflict' });
  });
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
