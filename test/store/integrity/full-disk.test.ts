import { must } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import { Status } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

test('a store with a full disk transfers leadership to one with free space', () => {
  const cluster = ClusterFixture.start({ count: 3, shardCount: 2 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  const full = cluster.leader(1);
  const other = cluster.stores.find((store) => store !== full) ?? full;
  // This follower also reports a full disk, so it is not a valid target.
  other.freeBytes = hostTuning.diskFullBytes - 1;
  cluster.run(200);
  full.freeBytes = hostTuning.diskFullBytes - 1;
  cluster.until(() => cluster.leader(1) !== full, 10_000);
  expect(cluster.leader(1)).not.toBe(other);
  cluster.run(10_000);
  expect(cluster.leader(1)).not.toBe(full);
  expect(cluster.leader(1)).not.toBe(other);
  // Writes are rejected while two of three disks are full, and resume when one has space.
  full.freeBytes = cluster.leader(1).freeBytes;
  cluster.run(200);
  expect(cluster.put('a', 'b').status).toBe(Status.ok);
});

test('a store with a full disk transfers leadership even to one with clock skew, which keeps it', () => {
  const cluster = ClusterFixture.start({ count: 7, shardCount: 2 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  const full = cluster.leader(1);
  const others = ['s1', 's2', 's3'].map((id) => cluster.store(id)).filter((store) => store !== full);
  for (const store of others) store.wallOffsetMs = -5_000;
  cluster.run(3_000);
  full.freeBytes = hostTuning.diskFullBytes - 1;
  cluster.until(() => cluster.leader(1) !== full, 10_000);
  const termNow = (): number | undefined => cluster.leader(1).node.host.replica(1)?.raft.term;
  const term = termNow();
  cluster.run(20_000);
  expect(termNow()).toBe(term);
  expect(cluster.put('a', 'b').status).toBe(Status.ok);
});

test.each([0, 1])(
  'a store with a full disk prefers a target without clock skew (follower %i is skewed)',
  (which) => {
    const cluster = ClusterFixture.start({ count: 3, shardCount: 2 });
    cluster.join([1, 's1', 's2', 's3']);
    cluster.settled();
    const full = cluster.leader(1);
    const others = cluster.stores.filter((store) => store !== full);
    must(others[which], 'a follower').wallOffsetMs = -60_000;
    cluster.run(3_200);
    full.freeBytes = hostTuning.diskFullBytes - 1;
    cluster.until(() => cluster.leader(1) !== full, 10_000);
    expect(cluster.leader(1).id).toBe(others[1 - which]?.id);
  },
);
