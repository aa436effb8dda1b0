// @module-tag release
import { Prng } from '@flotilla/base';
import { DataGroup } from '@flotilla/kv';
import { limits } from '@flotilla/wire';
import { HASH_RULE, keyRule } from '@flotilla/wire/internal/extent';
import { expect, onTestFinished, test, vi } from 'vitest';
import { splitBytesOf } from '../../../packages/store/src/splits/policy.ts';
import { shardsOf } from '../../support/process/shards.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { DISK_BYTES } from '../../support/store/store.ts';

const STORES = ['s1', 's2', 's3'];
const SPLIT_BYTES = 4_096;

/** Group N is led by store N. With `isSaturated`, the event loops never wait. */
function start(groups = [STORES, STORES, STORES], isSaturated = false): ClusterFixture {
  let cluster: ClusterFixture | undefined;
  const busyMs = (): number => (isSaturated ? (cluster?.time.monoMs() ?? 0) : 0);
  cluster = ClusterFixture.start({ layout: 'range', groups, busyWork: 50, busyMs });
  for (const at of groups.keys()) cluster.lead(at + 1, `s${at + 1}`);
  return cluster;
}

/** Each record has about 100 bytes, by default. */
function fill(cluster: ClusterFixture, prefix: string, length: number, valueBytes = 95): void {
  cluster.fill(Array.from({ length }, (_, at) => [`${prefix}${1_000 + at}`, 'v'.repeat(valueBytes)]));
}

function split(cluster: ClusterFixture, shard: number, key?: string): void {
  const { length } = cluster.config.shards;
  const rule = key === undefined ? HASH_RULE : keyRule(new TextEncoder().encode(key));
  cluster.admin('splitShard', { requestId: cluster.core.requestId(), shard, depth: 0, rule });
  cluster.until(() => cluster.config.shards.length > length);
  cluster.run(1_000);
}

/** Writes 100 keys per second. */
function load(cluster: ClusterFixture, seconds: number, keyOf: (number: number) => string): void {
  for (let batch = 0; batch < 4 * seconds; batch++) {
    cluster.fill(Array.from({ length: 25 }, (_, at) => [keyOf(25 * batch + at), 'v']));
    cluster.run(250);
  }
}

function randomKeys(prefix: string): () => string {
  const random = new Prng(1);
  return () => `${prefix}${100 + random.below(900)}`;
}

const statusOf = (cluster: ClusterFixture) => cluster.admin('status', { after: '' });
const findingsOf = (cluster: ClusterFixture): string[] =>
  statusOf(cluster)
    .problems.map(({ what }) => what)
    .filter((what) => what.includes('shard'));
const countsOf = ({ config }: ClusterFixture): number[] =>
  config.groups.map(({ gid }) => shardsOf(config, gid).length);

test('a growing shard spreads over all groups, and the cluster then becomes quiet', () => {
  const cluster = start();
  expect(findingsOf(cluster)).toEqual([]);
  cluster.policy({ splitBytes: SPLIT_BYTES });
  fill(cluster, 'k', 240);
  cluster.run(30_000);
  const records = cluster.config.groups.map(({ gid }) =>
    shardsOf(cluster.config, gid).map((shard) => cluster.shardOf(gid, shard)?.recordCount ?? 0),
  );
  expect(Math.max(...records.flat())).toBeLessThanOrEqual(SPLIT_BYTES / 100);
  for (const counts of records) expect(counts.reduce((sum, count) => sum + count)).toBeLessThan(1.3 * 80);
  expect(cluster.leader(0).node.stats().automaticSplits?.get('size')).toBe(7);
  expect(findingsOf(cluster)).toEqual([]);
  const replicas = cluster.stores.flatMap(({ node }) => [...node.host.replicas()]);
  cluster.run(20_000);
  expect(replicas.every(({ quiet }) => quiet.isQuiesced)).toBe(true);
});

test('the size limit rises with the shard count', () => {
  const { config } = start();
  const limitAt = (count: number): number => splitBytesOf({ ...config, shards: new Array(count) }) / 2 ** 20;
  expect([1, 16, 17, 4_096].map(limitAt)).toEqual([64, 64, 68, 16_384]);
});

test('the search for a median continues over several steps', () => {
  const cluster = start([['s1']]);
  fill(cluster, 'k', 40, 40_000);
  cluster.policy({ splitBytes: 1e6 });
  cluster.run(5_000);
  expect([0, 1].map((shard) => cluster.shardOf(1, shard)?.recordCount)).toEqual([20, 20]);
});

test('descending keys keep splitting beyond the greatest depth of a shard', () => {
  const cluster = start([['s1']]);
  cluster.policy({ splitBytes: SPLIT_BYTES });
  for (let round = 99; round > 80; round--) {
    fill(cluster, `${round}`, 30);
    cluster.run(2_500);
  }
  expect(cluster.shardOf(1, 0)).toMatchObject({ depth: 15, recordCount: 0 });
  for (const shard of cluster.config.shards.keys())
    expect(cluster.shardOf(1, shard)?.recordBytes).toBeLessThanOrEqual(splitBytesOf(cluster.config));
});

test.each([{ autoSplit: false }, { maintenance: true }])('nothing splits with the policy %o', (policy) => {
  const cluster = start();
  cluster.policy({ splitBytes: SPLIT_BYTES, ...policy });
  fill(cluster, 'k', 60);
  cluster.run(10_000);
  expect(countsOf(cluster)).toEqual([1, 0, 0]);
  cluster.policy({ autoSplit: true, maintenance: false });
  cluster.run(5_000);
  expect(countsOf(cluster)).toEqual([1, 1, 0]);
});

test('a large tag is reported, and does not delay a smaller shard', () => {
  const cluster = start([STORES]);
  fill(cluster, 'k', 60);
  fill(cluster, '{tag}', 200);
  cluster.policy({ splitBytes: SPLIT_BYTES });
  cluster.run(10_000);
  expect(statusOf(cluster)).toMatchObject({ shardCount: 3, unsplit: [{ shard: 1, reason: 'indivisible' }] });
  expect(findingsOf(cluster)).toEqual(['shard 1 cannot be divided by size']);
  fill(cluster, '{tag}', 200, 0);
  expect(findingsOf(cluster)).toEqual([]);
});

test.each([
  ['k', 4],
  ['{tag}', 2],
])('a hashed range with the keys %s gets %i shards', (prefix, count) => {
  const cluster = start([STORES]);
  split(cluster, 0);
  fill(cluster, prefix, 110);
  cluster.policy({ splitBytes: SPLIT_BYTES });
  cluster.run(10_000);
  expect(cluster.config.origins?.map(({ rule }) => rule)).toEqual(new Array(count - 1).fill(HASH_RULE));
});

/** Two large shards, of which shard 0 is on s2 and shard 1 on s1. */
function startOnSeparateStores(): ClusterFixture {
  const cluster = ClusterFixture.start({ layout: 'range' });
  cluster.join([1, 's2'], [2, 's1']);
  cluster.settled();
  split(cluster, 0, 'm');
  expect(cluster.config.shards.map(({ owner }) => owner)).toEqual([1, 2]);
  cluster.policy({ auto: false });
  fill(cluster, 'a', 60);
  fill(cluster, 'z', 60);
  cluster.run(3_000);
  return cluster;
}

test.each<[string, (cluster: ClusterFixture) => unknown]>([
  ['it has moved', (cluster) => cluster.move(0, 2)],
  ['space is added', (cluster) => Object.assign(cluster.store('s2'), { freeBytes: DISK_BYTES })],
])('a shard on a full disk lets others split, and splits when %s', (_, repair) => {
  const cluster = startOnSeparateStores();
  cluster.store('s2').freeBytes = 1e8;
  cluster.run(2_000);
  cluster.policy({ splitBytes: SPLIT_BYTES });
  cluster.run(10_000);
  expect(statusOf(cluster)).toMatchObject({ shardCount: 3, unsplit: [{ shard: 0, reason: 'disk-space' }] });
  expect(findingsOf(cluster)).toEqual(['shard 0 cannot split for lack of disk space']);
  repair(cluster);
  cluster.run(30_000);
  expect(cluster.config.shards).toHaveLength(4);
  expect(findingsOf(cluster)).toEqual([]);
});

test('a split whose disk fills is cancelled, so that others can start', () => {
  const cluster = startOnSeparateStores();
  fill(cluster, 'a', 40, 40_000);
  cluster.policy({ splitBytes: 1e6, moveBytesPerSecond: 100_000 });
  cluster.until(() => cluster.shardOf(1, 0)?.split !== undefined);
  cluster.store('s2').freeBytes = 1e8;
  cluster.policy({ splitBytes: SPLIT_BYTES });
  cluster.run(20_000);
  expect(cluster.shardOf(1, 0)?.split).toBeUndefined();
  expect(statusOf(cluster)).toMatchObject({ shardCount: 3, unsplit: [{ shard: 0, reason: 'disk-space' }] });
});

test.each([0, 2, 5])('a hot range beside %i idle ones is served by two groups within 15 s', (idle) => {
  const cluster = start(undefined, true);
  for (let shard = 0; shard < idle; shard++) split(cluster, shard, `a${shard}`);
  load(cluster, 15, randomKeys('k'));
  expect(cluster.lines('automatic-split')).toMatchObject([{ shard: idle, cause: 'heat' }]);
  expect(new Set(cluster.config.shards.slice(idle).map(({ owner }) => owner)).size).toBe(2);
});

test('a hot range that is pinned gives its upper half to another group', () => {
  const cluster = start([STORES, STORES], true);
  cluster.move(0, 1);
  load(cluster, 15, randomKeys('k'));
  expect(cluster.config.shards).toMatchObject([{ owner: 1, pinned: true }, { owner: 2 }]);
});

test('scans count as requests of their first key', () => {
  const cluster = start(undefined, true);
  const keyOf = randomKeys('k');
  return cluster.drive(async () => {
    await using db = await cluster.connect();
    for (let batch = 0; batch < 52; batch++) {
      await Promise.all(
        Array.from({ length: 25 }, () => Array.fromAsync(db.scan({ from: keyOf(), limit: 10 }))),
      );
      cluster.run(250);
    }
    expect(countsOf(cluster)).toEqual([1, 1, 0]);
  });
});

test('splits for heat end when no leader has room', () => {
  const cluster = start(undefined, true);
  const keys = randomKeys('k');
  load(cluster, 60, keys);
  const { number, shards } = cluster.config;
  load(cluster, 30, keys);
  expect(shards.length).toBeLessThanOrEqual(3);
  expect(cluster.config.number).toBe(number);
});

test.each<[string, string, (number: number) => string]>([
  ['a hot key', 'hot-key', (number) => (number % 10 === 0 ? `k${number % 1_000}` : 'k500')],
  ['a hot tag', 'hot-key', randomKeys('{tag}')],
  ['ascending keys', 'ascending-keys', (number) => `k${1e6 + number}`],
])('there is a finding and no split for %s', (_, reason, keyOf) => {
  const cluster = start(undefined, true);
  load(cluster, 25, keyOf);
  expect(statusOf(cluster)).toMatchObject({ shardCount: 1, unsplit: [{ shard: 0, reason }] });
  expect(findingsOf(cluster)).toEqual([expect.stringContaining('shard 0 cannot be divided by load')]);
  cluster.run(30_000);
  expect(findingsOf(cluster)).toEqual([]);
});

test.each<[string, number, boolean, (cluster: ClusterFixture) => unknown]>([
  ['the load is a burst', 5, true, () => {}],
  ['its store is not saturated', 15, false, () => {}],
  ['balancing is off', 15, true, (cluster) => cluster.policy({ auto: false })],
  ['one store leads all groups', 15, true, (cluster) => cluster.lead(2, 's1')],
])('a busy range does not split if %s', (_, seconds, isSaturated, prepare) => {
  const cluster = start([STORES, STORES], isSaturated);
  prepare(cluster);
  load(cluster, seconds, randomKeys('k'));
  cluster.run(10_000);
  expect(cluster.config.shards).toHaveLength(1);
});

test('at the shard limit, writes continue and large shards are reported', () => {
  const cluster = start();
  const limit = vi.spyOn(limits as { shardCountMax: number }, 'shardCountMax', 'get').mockReturnValue(3);
  onTestFinished(() => limit.mockRestore());
  cluster.policy({ splitBytes: SPLIT_BYTES });
  fill(cluster, 'k', 120);
  cluster.run(20_000);
  fill(cluster, 'k', 120);
  expect(countsOf(cluster)).toEqual([1, 1, 1]);
  expect(statusOf(cluster).unsplit).toMatchObject([{ reason: 'shard-limit' }]);
});

test('a shard that a restore has opened waits for the others', () => {
  const cluster = startOnSeparateStores();
  const closed = vi
    .spyOn(DataGroup.prototype, 'restoring')
    .mockImplementation((shard) => (shard === 0 ? 'backup' : undefined));
  onTestFinished(() => closed.mockRestore());
  cluster.policy({ splitBytes: SPLIT_BYTES });
  cluster.run(5_000);
  expect(cluster.config.shards).toHaveLength(2);
  closed.mockRestore();
  cluster.run(5_000);
  expect(cluster.config.shards).toHaveLength(4);
});

test('a new leader of the controller balances after a split of its predecessor', () => {
  const cluster = start();
  cluster.policy({ splitBytes: SPLIT_BYTES });
  fill(cluster, 'k', 60);
  cluster.until(() => cluster.config.extensions?.split !== undefined);
  const former = cluster.leader(0);
  former.crash();
  cluster.run(5_000);
  former.start();
  cluster.run(15_000);
  expect(countsOf(cluster)).toEqual([1, 1, 0]);
});
