import { parseAdminResult, type StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

function status(cluster: ClusterFixture, storeId = 's1'): StatusPage {
  const slot = cluster.client(cluster.store(storeId)).admin('status', { after: '' });
  cluster.until(() => slot.value !== undefined);
  return parseAdminResult('status', (slot.value as unknown as { result: never }).result);
}

function loseDisks(cluster: ClusterFixture, ...storeIds: readonly string[]): void {
  for (const id of storeIds) cluster.store(id).wipe();
  for (const id of storeIds) cluster.store(id).start();
  cluster.run(10_000);
}

test.each(['s1', 's2'])('%s reports that the disks of a quorum are lost', (asked) => {
  const cluster = new ClusterFixture().serving();
  loseDisks(cluster, 's2', 's3');
  const { health, problems } = status(cluster, asked);
  expect(health).toBe('unavailable');
  expect(problems.map(({ what }) => what)).toEqual([
    'the controller group has lost the disks of a quorum',
    'group 1 has lost the disks of a quorum',
  ]);
  expect(problems[1]?.evidence).toBe('2 of its 3 replicas restarted with an empty data directory: s2 and s3');
  expect(problems[1]?.next).toMatch(
    /^waiting will not help.*keep the data of s1.*docs\/operations\/failures.md#lost-quorum$/,
  );
});

test('a data group that lost its quorum is reported while the controller has one', () => {
  const cluster = new ClusterFixture({ count: 5 }).bootstrap();
  cluster.run(3_000);
  cluster.client().admin('join', { requestId: 'j1', groups: [{ gid: 1, stores: ['s1', 's4', 's5'] }] });
  cluster.run(5_000);
  loseDisks(cluster, 's4', 's5');
  const { groups, problems } = status(cluster);
  expect(groups[0]?.leader).not.toBe('');
  expect(problems.map(({ what }) => what)).toEqual(['group 1 has lost the disks of a quorum']);
});

test('with one disk lost and one store down, the advice is to start that store', () => {
  const cluster = new ClusterFixture().serving();
  cluster.store('s3').crash();
  loseDisks(cluster, 's2');
  expect(status(cluster).problems[0]).toMatchObject({
    what: 'the controller group has no leader',
    next: 'start s3; if the disks are lost, follow docs/operations/failures.md#lost-quorum',
  });
  cluster.store('s3').start();
  cluster.run(30_000);
  expect(status(cluster).problems).toEqual([]);
});

test('log time ahead of the clocks is reported once, with its effect on TTLs, until the clocks catch up', () => {
  const cluster = ClusterFixture.start({ count: 3, shardCount: 2 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  for (const store of cluster.stores) store.wallOffsetMs = 15_000;
  cluster.run(10_000);
  cluster.put('key', 'stamped while the clocks were ahead');
  for (const store of cluster.stores) store.wallOffsetMs = 0;
  cluster.run(10_000);
  const { health, problems } = status(cluster);
  expect(health).toBe('healthy');
  expect(problems).toMatchObject([
    { what: 'log time is ahead of the clocks', evidence: expect.stringContaining('TTLs last 11 % longer') },
  ]);
  cluster.run(45_000);
  expect(status(cluster).problems).toEqual([]);
  expect(cluster.store('s1').events.filter((line) => line.startsWith('log-time-ahead'))).toHaveLength(1);
});
