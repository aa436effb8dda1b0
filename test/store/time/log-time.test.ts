import { Status, sessionOpenedAt } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const HOUR_MS = 3_600_000;

function oneGroup(): ClusterFixture {
  const cluster = ClusterFixture.start({ count: 3, shardCount: 2 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  return cluster;
}

test('writes succeed after clocks that were all ahead are corrected', () => {
  const cluster = oneGroup();
  for (const store of cluster.stores) store.wallOffsetMs = 2 * HOUR_MS;
  cluster.run(3_000);
  expect(cluster.put('a', 'while they were ahead').status).toBe(Status.ok);
  for (const store of cluster.stores) store.wallOffsetMs = 0;
  cluster.run(3_000);
  cluster.dismissClient();
  const before = cluster.time.monoMs();
  expect(cluster.put('a', 'afterwards', 1_000).status).toBe(Status.ok);
  expect(cluster.time.monoMs() - before).toBeLessThan(1_000);
  // Log time keeps advancing, so records still expire.
  cluster.run(3_000);
  expect(cluster.get('a')).toBeUndefined();
});

test('the log time of a quiesced group still counts after a clock correction', () => {
  // Among several stores the correction itself would wake the group.
  const cluster = ClusterFixture.start({ count: 1, shardCount: 2 });
  cluster.join([1, 's1']);
  cluster.settled();
  const store = cluster.store('s1');
  store.wallOffsetMs = 2 * HOUR_MS;
  cluster.run(3_000);
  cluster.put('a', 'while it was ahead');
  cluster.run(10_000);
  store.wallOffsetMs = 0;
  cluster.run(3_000);
  expect(store.node.host.replica(1)?.quiet.isQuiesced).toBe(true);
  expect(sessionOpenedAt(cluster.client(store).session)).toBeGreaterThan(cluster.time.wallMs() + HOUR_MS);
});

test('two stores with clock skew do not transfer leadership back and forth', () => {
  const cluster = ClusterFixture.start({ count: 6, shardCount: 2 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  for (const id of ['s1', 's2']) cluster.store(id).wallOffsetMs = -HOUR_MS;
  cluster.store('s3').crash();
  cluster.run(10_000);
  expect(cluster.leader(1).node.host.replica(1)?.raft.term).toBeLessThan(10);
});

test('a store with large clock skew transfers leadership and opens no sessions', () => {
  const cluster = oneGroup();
  const wrong = cluster.leader(1);
  wrong.wallOffsetMs = -HOUR_MS;
  cluster.until(() => cluster.leader(1) !== wrong, 10_000);
  expect(wrong.events.filter((line) => line.startsWith('clock-off'))).toHaveLength(1);
  cluster.dismissClient();
  expect(cluster.put('a', 'b').status).toBe(Status.ok);
});

test('a store that starts with large clock skew opens no session before it detects the skew', () => {
  const cluster = oneGroup();
  const wrong = cluster.store('s2');
  wrong.crash();
  wrong.wallOffsetMs = HOUR_MS;
  wrong.start();
  for (let ms = 0; ms < 1_500; ms += 20) {
    expect(cluster.client(cluster.store('s2')).session.length).toBe(0);
    cluster.run(20);
  }
});

test('a store that reaches no peer at startup uses its own clock after a second', () => {
  const cluster = oneGroup();
  for (const store of cluster.stores) store.crash();
  cluster.store('s2').start();
  cluster.run(900);
  expect(cluster.client(cluster.store('s2')).session.length).toBe(0);
  cluster.run(200);
  expect(cluster.client(cluster.store('s2')).session.length).toBeGreaterThan(0);
});
