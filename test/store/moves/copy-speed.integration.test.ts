// @module-tag release
import { expect, test } from 'vitest';
import { ClusterFixture, type ClusterOptions } from '../../support/store/cluster.ts';

const VALUE = 'x'.repeat(50_000);
const ROUND_TRIP_MS = 80;

/** Group 1 is on s1 to s3, and has all shards. */
function oneGroup(options: ClusterOptions): ClusterFixture {
  const cluster = new ClusterFixture({ count: 6, ...options }).serving();
  cluster.until(() => cluster.config.stores.length === 6);
  return cluster;
}

/** Adds group 2 on s4 to s6, and fills a shard that has stayed in group 1. */
function filledShard(cluster: ClusterFixture, count: number): { shard: number; keys: readonly string[] } {
  cluster.join([2, 's4', 's5', 's6']);
  cluster.until(() => cluster.config.groups.length === 2);
  cluster.settled();
  const shard = cluster.config.shards.findIndex(({ owner }) => owner === 1);
  const keys = cluster.keys(shard, count);
  cluster.fill(keys.map((key) => [key, VALUE] as const));
  // The pressure of these writes ends.
  cluster.run(2_000);
  return { shard, keys };
}

function acrossRegions(cluster: ClusterFixture): void {
  cluster.delayMs = (from, to) => (from.startsWith('s') && to.startsWith('s') ? ROUND_TRIP_MS / 2 : 0.3);
}

function double(cluster: ClusterFixture): void {
  cluster.admin('doubleShards', {
    requestId: cluster.core.requestId(),
    plan: false,
    from: cluster.shardCount,
    force: false,
  });
}

const limitsOf = (cluster: ClusterFixture) =>
  cluster.admin('status', { after: '' }).stores.flatMap(({ slowCopies = [] }) => slowCopies);

test('small shards move and split many at a time, even across regions', () => {
  const cluster = oneGroup({ shardCount: 256 });
  cluster.fill(Array.from({ length: 1_000 }, (_, at) => [`key ${at}`, 'value'] as const));
  acrossRegions(cluster);
  cluster.join([2, 's4', 's5', 's6']);
  cluster.until(() => cluster.config.groups.length === 2);
  // Two at a time, 128 moves of eight round trips would take 41 s.
  expect(cluster.settled()).toBeLessThan(7_000);
  double(cluster);
  expect(cluster.until(() => cluster.config.shards.length === 512)).toBeLessThan(2_500);
  expect(cluster.get('key 999')).toBe('value');
});

test('a move and a split keep many pages in flight across regions', () => {
  const cluster = oneGroup({ shardCount: 2 });
  const { shard, keys } = filledShard(cluster, 400);
  acrossRegions(cluster);
  cluster.move(shard, 2);
  cluster.until(() => cluster.shardOf(2, shard)?.staging !== undefined);
  // One page per round trip would take 6.4 s.
  expect(cluster.settled()).toBeLessThan(2_500);
  double(cluster);
  expect(cluster.until(() => cluster.config.shards.length === 4)).toBeLessThan(2_000);
  expect(cluster.get(keys.at(-1) ?? '')).toBe(VALUE);
});

test('status says that the move rate limits a copy, for as long as it does', () => {
  const cluster = oneGroup({ shardCount: 2 });
  const { shard } = filledShard(cluster, 40);
  cluster.policy({ moveBytesPerSecond: 100_000 });
  cluster.move(shard, 2);
  cluster.run(5_000);
  expect(limitsOf(cluster)).toEqual([{ kind: 'move', limit: 'rate' }]);
  cluster.policy({ moveBytesPerSecond: 0 });
  cluster.run(4_500);
  expect(limitsOf(cluster)).toEqual([]);
});

test('writes make the leader and the followers of their group yield', () => {
  const cluster = oneGroup({ shardCount: 2 });
  const contended = () => cluster.stores.map(({ node }) => node.host.background.isContended);
  for (let at = 0; at < 200; at++) cluster.put('key', 'value');
  expect(contended()).toEqual([true, true, true, false, false, false]);
  cluster.run(2_000);
  expect(contended()).not.toContain(true);
});
