import { recoveredClusterId } from '@flotilla/wire';
import { groupsLackingVoters } from '@flotilla/wire/internal/redundancy';
import { expect, test } from 'vitest';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { recover } from '../../support/store/recovery.ts';

const statusOf = (cluster: ClusterFixture) => cluster.admin('status', { after: '' });

test('a recovered cluster with new stores is degraded until scale has given every group three replicas', async () => {
  const cluster = ClusterFixture.start({ shardCount: 6, groups: TWO_GROUPS });
  cluster.put('a', 'b');
  cluster.run(1_000);
  recover(cluster, 's1');
  cluster.run(5_000);
  expect(statusOf(cluster).problems).toMatchObject([
    { next: 'start stores on more machines, then run flotilla scale' },
  ]);
  expect(cluster.store('s1').node.stats().underReplicated).toBe(3);
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    expect((await admin.scale()).notes).toContainEqual(expect.stringContaining('group 1 has 1 of 3'));
  });

  for (const store of cluster.stores.slice(1)) {
    store.wipe();
    store.start();
  }
  cluster.until(() => cluster.config.stores.length === 3);
  cluster.run(1_000);
  expect(statusOf(cluster)).toMatchObject({ health: 'degraded', problems: [{ command: 'flotilla scale' }] });
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    expect(await admin.scale({ plan: true })).toMatchObject({ replicated: [0, 1, 2], groups: 3 });
    expect(await admin.scale()).toMatchObject({ replicated: [0, 1, 2], groups: 3 });
    expect(await admin.scale()).not.toHaveProperty('replicated');
  });
  expect(statusOf(cluster)).toMatchObject({ health: 'healthy', problems: [], tolerance: { stores: 1 } });
  expect([cluster.get('a'), cluster.store('s1').node.stats().underReplicated]).toEqual(['b', 0]);
});

test('a group that a recovery has reduced is no choice, even if the controller has kept its voters', () => {
  const { config } = ClusterFixture.start({ shardCount: 2, groups: [['s1']] });
  const lacking = ['c', recoveredClusterId('c', 1)].map((id) => groupsLackingVoters(id, config));
  expect(lacking).toEqual([[], config.groups]);
});

test('a store that is alone is healthy with advice', () => {
  const cluster = ClusterFixture.start({ count: 1, shardCount: 2, groups: [['s1']] });
  cluster.run(1_000);
  expect(statusOf(cluster)).toMatchObject({
    health: 'healthy',
    problems: [{ severity: 'advice', what: 'group 1 and the controller group have fewer than 3 replicas' }],
  });
});

test.each([
  [5, []],
  [3, [expect.stringContaining('group 1 has 3 of 5')]],
])('on %i stores, scale gives a group its five voters back or says that it has not', async (count, notes) => {
  const cluster = ClusterFixture.start({ count: 5, shardCount: 2, groups: [['s1', 's2', 's3', 's4', 's5']] });
  cluster.run(1_000);
  recover(cluster, 's1');
  for (const store of cluster.stores.slice(1, count)) {
    store.wipe();
    store.start();
  }
  cluster.run(5_000);
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    expect(await admin.scale({ groups: 1 })).toMatchObject({ replicated: [0, 1], notes });
    expect(await admin.scale({ groups: 1 })).toMatchObject({ copies: 0, notes });
    expect((await admin.config()).groups[0]?.replicas).toHaveLength(count);
  });
});
