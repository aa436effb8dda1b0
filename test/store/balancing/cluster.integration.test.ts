import { DataGroup } from '@flotilla/kv';
import { expect, onTestFinished, test, vi } from 'vitest';
import { shardsOf } from '../../support/process/shards.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

const STORES = ['s1', 's2', 's3'];

function spreadCluster(groups: number): ClusterFixture {
  const cluster = ClusterFixture.start({
    shardCount: 18,
    busyWork: 1,
    groups: new Array(groups).fill(STORES),
  });
  cluster.run(45_000);
  return cluster;
}

/** Writes to the present shards of the groups for a minute, or until a move is open. */
function load(cluster: ClusterFixture, gids: readonly number[]): void {
  const keys = gids
    .flatMap((gid) => shardsOf(cluster.config, gid))
    .flatMap((shard) => cluster.keys(shard, 10));
  const isMoving = (): boolean => cluster.config.shards.some(({ intent }) => intent !== undefined);
  for (let second = 0; second < 60 && !isMoving(); second++) {
    const endMs = cluster.time.monoMs() + 1_000;
    cluster.fill(keys.map((key) => [key, 'value']));
    cluster.until(() => isMoving() || cluster.time.monoMs() >= endMs);
  }
}

test('a new cluster balances by default', () => {
  expect(ClusterFixture.start({}).config.policy.auto).toBe(true);
});

test('three busy groups of one store get other leaders, which stay', () => {
  const cluster = spreadCluster(9);
  const { number, groups } = cluster.config;
  const busy = groups.map(({ gid }) => gid).filter((gid) => cluster.leader(gid).id === 's2');
  load(cluster, busy);
  cluster.run(60_000);
  expect(busy.map((gid) => cluster.leader(gid).id).sort()).toEqual(STORES);
  expect(cluster.lines('leader-rebalanced')).toHaveLength(4);
  expect(cluster.config.number).toBe(number);
});

test('a doubling waits for automatic moves', () => {
  const cluster = spreadCluster(3);
  load(cluster, [2]);
  expect(cluster.config.cause).toBe('rebalance');
  const params = { requestId: 'double', from: 18, plan: false, force: true };
  const first = cluster.client().admin('doubleShards', params);
  expect(cluster.admin('doubleShards', params).changed).toBe(true);
  expect(first.value).toMatchObject({ code: 'moves-open', retry: 'backoff' });
});

test('a restarted store regains its leader although an operator has placed all leaders', () => {
  const cluster = spreadCluster(3);
  for (const [at, store] of STORES.entries()) cluster.lead(at + 1, store);
  cluster.store('s3').crash();
  cluster.leader(3);
  cluster.store('s3').start();
  cluster.run(60_000);
  expect([1, 2, 3].map((gid) => cluster.leader(gid).id)).toEqual(STORES);
});

test('an idle cluster evens out its sizes, and later checks wake no group', () => {
  const cluster = spreadCluster(2);
  const large = shardsOf(cluster.config, 1).slice(0, 4);
  const { shards } = DataGroup.prototype;
  const spy = vi.spyOn(DataGroup.prototype, 'shards').mockImplementation(function* (this: DataGroup) {
    for (const status of shards.call(this))
      yield { ...status, recordBytes: large.includes(status.shard) ? 2 ** 29 : 0 };
  });
  onTestFinished(() => spy.mockRestore());
  cluster.run(660_000);
  expect(cluster.lines('rebalance-deferred')).toEqual([]);
  expect(large.map((shard) => cluster.config.shards[shard]?.owner).sort()).toEqual([1, 1, 2, 2]);
  const replicas = cluster.stores.flatMap(({ node }) => [...node.host.replicas()]);
  for (let second = 0; second < 600; second++) {
    cluster.run(1_000);
    expect(replicas.every(({ quiet }) => quiet.isQuiesced)).toBe(true);
  }
});
