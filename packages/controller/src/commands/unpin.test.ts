import { expect, test } from 'vitest';
import { encodeLoads } from '../planner/loads.ts';
import { ControllerHarness, refusedBy, storeRecord } from '../testing/harness.ts';
import { entryFormatOf } from './command.ts';

/** Group 1 has all four shards, and they are pinned. */
function pinnedCluster(): ControllerHarness {
  const harness = new ControllerHarness();
  const replicas = [{ raftId: 1, storeId: 's1', storeIncarnation: 's1-a' }];
  harness.ok({
    kind: 'found',
    clusterId: 'c1',
    shardCount: 4,
    replicas,
    stores: [storeRecord('s1')],
    format: 6,
  });
  harness.join({ 1: 's1', 2: 's1' });
  harness.doneAll();
  for (const shard of [0, 1, 2, 3]) harness.ok({ kind: 'move', shard, gid: 1 });
  harness.doneAll();
  return harness;
}

const pins = ({ config }: ControllerHarness): boolean[] => config.shards.map(({ pinned }) => pinned);

test('unpin changes only the pin, and a later rebalance can move the shard', () => {
  const harness = pinnedCluster();
  const { shards } = harness.config;
  for (const changed of [true, false]) expect(harness.ok({ kind: 'unpin', shard: 2 }).changed).toBe(changed);
  expect(harness.config.shards).toEqual(shards.map((record, shard) => ({ ...record, pinned: shard !== 2 })));
  harness.ok({ kind: 'rebalance', loads: encodeLoads([]) });
  expect(harness.open()).toMatchObject([{ shard: 2 }]);
});

test('all pins can be removed at once, and an open move continues', () => {
  const harness = pinnedCluster();
  harness.ok({ kind: 'move', shard: 0, gid: 2 });
  const open = harness.open();
  expect(harness.ok({ kind: 'unpin', shard: 'all' }).message).toContain('removed 4 pins');
  harness.reload();
  expect([pins(harness), harness.open()]).toEqual([[false, false, false, false], open]);
  expect(harness.ok({ kind: 'unpin', shard: 'all' }).changed).toBe(false);
});

test('a doubling accepts unpin, and both halves of a pinned shard are pinned', () => {
  const harness = pinnedCluster();
  const id = harness.ok({ kind: 'doubleShards', from: 4 }).configNumber;
  harness.ok({ kind: 'unpin', shard: 1 });
  harness.ok({ kind: 'groupSplit', id, gid: 1 });
  expect(pins(harness)).toEqual([true, false, true, true, true, false, true, true]);
});

test('unpin needs format 6, and a shard that exists', () => {
  const harness = pinnedCluster();
  expect(entryFormatOf({ kind: 'unpin', shard: 0 })).toBe(6);
  expect(refusedBy(harness, () => harness.run({ kind: 'unpin', shard: 4 })).code).toBe('unknown-shard');
  for (const shard of ['every', undefined, -1])
    expect(refusedBy(harness, () => harness.run({ kind: 'unpin', shard } as never)).code).toBe('bad-request');
});
