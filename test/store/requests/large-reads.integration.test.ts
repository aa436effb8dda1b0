import { utf8Encode } from '@flotilla/base';
import { GetMany } from '@flotilla/client/core';
import { ReadLevel, Status } from '@flotilla/wire';
import { beforeAll, expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

/** One store leads six groups, each with 3 MB in three values; its client reads 100 MB a second. */

const SHARDS = [0, 1, 2, 3, 4, 5];
const BYTES_PER_MS = 100_000;

let cluster: ClusterFixture;
beforeAll(() => {
  cluster = ClusterFixture.start({ shardCount: SHARDS.length });
  cluster.join(...SHARDS.map((shard) => [shard + 1, 's1'] as const));
  cluster.settled();
  const value = 'v'.repeat(1_000_000);
  for (const shard of SHARDS) cluster.fill(valuesOf(shard).map((key) => [key, value] as const));
  let freeAtMs = 0;
  cluster.hub.policy = {
    route: (from, _to, bytes) => {
      if (from !== 's1') return 0.3;
      const now = cluster.time.monoMs();
      freeAtMs = Math.max(freeAtMs, now) + bytes / BYTES_PER_MS;
      return freeAtMs - now + 0.3;
    },
  };
});

function valuesOf(shard: number): readonly string[] {
  return cluster.keys(shard, 3);
}

function read(keys: readonly string[], done: () => void): void {
  const choice = { level: ReadLevel.linearizable, maxAgeMs: 0 };
  new GetMany(cluster.core, keys.map(utf8Encode), choice, cluster.core.deadlineMs(10_000), (all) => {
    expect(all.failure).toBeUndefined();
    expect(all.results.every((result) => result?.status === Status.record)).toBe(true);
    done();
  }).start();
}

function disconnects(): readonly string[] {
  return cluster.store('s1').events.filter((event) => event.startsWith('client-cut'));
}

test('a client that consumes its replies can request 18 MB at once over one connection', () => {
  let isDone = false;
  read(SHARDS.flatMap(valuesOf), () => {
    isDone = true;
  });
  expect(cluster.until(() => isDone)).toBeLessThan(300);
  expect(disconnects()).toEqual([]);
});

test('concurrent readers share a saturated connection fairly', () => {
  const counts = SHARDS.map(() => 0);
  let isOver = false;
  const call = (shard: number): void =>
    read(valuesOf(shard), () => {
      counts[shard] = (counts[shard] as number) + 1;
      if (!isOver) call(shard);
    });
  for (const shard of SHARDS) call(shard);
  cluster.run(600);
  isOver = true;
  cluster.until(() => cluster.core.openOperations === 0);
  expect(Math.min(...counts)).toBeGreaterThan(Math.max(...counts) / 3);
  expect(disconnects()).toEqual([]);
});
