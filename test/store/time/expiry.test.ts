import { DataGroup } from '@flotilla/kv';
import { Flag, Op, Status } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

function oneShard(): ClusterFixture {
  const cluster = ClusterFixture.start({ count: 3, shardCount: 1 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  return cluster;
}

function isQuiesced(cluster: ClusterFixture): boolean {
  return cluster.stores.every(({ node }) => node.host.replica(1)?.quiet.isQuiesced);
}

/** Counts how often stores poll a group's expiry deadline, shards or log time in one minute. */
function countGroupPolls(cluster: ClusterFixture): number {
  using dueAt = vi.spyOn(DataGroup.prototype, 'dueAt');
  using shards = vi.spyOn(DataGroup.prototype, 'shards');
  using time = vi.spyOn(DataGroup.prototype, 'newestTime', 'get');
  cluster.run(60_000);
  return [dueAt, shards, time].reduce((sum, { mock }) => sum + mock.calls.length, 0);
}

test('a quiesced group is not polled until a record expires, and deletes it within a tick', () => {
  const cluster = oneShard();
  cluster.put('a', 'short', 80_000);
  cluster.run(10_000);
  expect(countGroupPolls(cluster)).toBe(0);
  cluster.run(9_500);
  expect([isQuiesced(cluster), cluster.shardOf(1, 0)?.recordCount]).toEqual([true, 1]);
  cluster.run(560);
  expect(cluster.shardOf(1, 0)?.recordCount).toBe(0);
});

test('a renewed record expires at its new deadline, and the old deadline does not wake the group', () => {
  const cluster = oneShard();
  cluster.put('a', 'short', 10_000);
  cluster.put('a', 'longer', 80_000);
  cluster.run(12_000);
  expect(isQuiesced(cluster)).toBe(true);
  expect(countGroupPolls(cluster)).toBe(0);
  cluster.run(9_200);
  expect(cluster.shardOf(1, 0)?.recordCount).toBe(0);
});

test('a new leader deletes expired records after its group has quiesced', () => {
  const cluster = oneShard();
  cluster.put('a', 'short', 40_000);
  const former = cluster.leader(1);
  former.crash();
  cluster.run(5_000);
  former.start();
  cluster.run(30_000);
  expect([isQuiesced(cluster), cluster.leader(1) === former]).toEqual([true, false]);
  cluster.run(6_200);
  expect(cluster.shardOf(1, 0)?.recordCount).toBe(0);
});

test('expired records do not accumulate when one entry cannot delete them all', () => {
  const cluster = oneShard();
  let open = 0;
  for (const key of cluster.keys(0, 4_500)) {
    open++;
    cluster.write(Op.put, key, 'short', { flags: Flag.ttl, ttl: 1_000 }, ({ status }) => {
      expect(status).toBe(Status.ok);
      open--;
    });
  }
  cluster.until(() => open === 0);
  expect(cluster.shardOf(1, 0)?.recordCount).toBe(4_500);
  cluster.run(2_500);
  expect(cluster.shardOf(1, 0)?.recordCount).toBe(0);
});
