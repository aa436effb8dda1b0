import { DataGroup } from '@flotilla/kv';
import { Flag, Op, Status } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { MoveBench } from './moves-bench.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

function oneShard(): MoveBench {
  const bench = MoveBench.with({ count: 3, shardCount: 1 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  return bench;
}

function isQuiesced(bench: MoveBench): boolean {
  return bench.stores.every(({ node }) => node.host.replica(1)?.quiet.isQuiesced);
}

/** Counts how often stores poll a group's expiry deadline, shards or log time in one minute. */
function countGroupPolls(bench: MoveBench): number {
  using dueAt = vi.spyOn(DataGroup.prototype, 'dueAt');
  using shards = vi.spyOn(DataGroup.prototype, 'shards');
  using time = vi.spyOn(DataGroup.prototype, 'newestTime', 'get');
  bench.run(60_000);
  return [dueAt, shards, time].reduce((sum, { mock }) => sum + mock.calls.length, 0);
}

test('a quiesced group is not polled until a record expires, and deletes it within a tick', () => {
  const bench = oneShard();
  bench.put('a', 'short', 80_000);
  bench.run(10_000);
  expect(countGroupPolls(bench)).toBe(0);
  bench.run(9_500);
  expect([isQuiesced(bench), bench.shardOf(1, 0)?.recordCount]).toEqual([true, 1]);
  bench.run(560);
  expect(bench.shardOf(1, 0)?.recordCount).toBe(0);
});

test('a renewed record expires at its new deadline, and the old deadline does not wake the group', () => {
  const bench = oneShard();
  bench.put('a', 'short', 10_000);
  bench.put('a', 'longer', 80_000);
  bench.run(12_000);
  expect(isQuiesced(bench)).toBe(true);
  expect(countGroupPolls(bench)).toBe(0);
  bench.run(9_200);
  expect(bench.shardOf(1, 0)?.recordCount).toBe(0);
});

test('a new leader deletes expired records after its group has quiesced', () => {
  const bench = oneShard();
  bench.put('a', 'short', 40_000);
  const former = bench.leader(1);
  former.crash();
  bench.run(5_000);
  former.start();
  bench.run(30_000);
  expect([isQuiesced(bench), bench.leader(1) === former]).toEqual([true, false]);
  bench.run(6_200);
  expect(bench.shardOf(1, 0)?.recordCount).toBe(0);
});

test('expired records do not accumulate when one entry cannot delete them all', () => {
  const bench = oneShard();
  let open = 0;
  for (const key of bench.keys(0, 4_500)) {
    open++;
    bench.write(Op.put, key, 'short', { flags: Flag.ttl, ttl: 1_000 }, ({ status }) => {
      expect(status).toBe(Status.ok);
      open--;
    });
  }
  bench.until(() => open === 0);
  expect(bench.shardOf(1, 0)?.recordCount).toBe(4_500);
  bench.run(2_500);
  expect(bench.shardOf(1, 0)?.recordCount).toBe(0);
});
