import { expect, test } from 'vitest';
import { encodeLoads } from '../planner/loads.ts';
import { ControllerHarness, joinCommand, refusedBy } from '../testing/harness.ts';

function serving(shardCount = 12, groups = 3): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(shardCount, 3);
  harness.ok(
    joinCommand(Object.fromEntries(Array.from({ length: groups }, (_, at) => [at + 1, 's1 s2 s3']))),
  );
  harness.doneAll();
  return harness;
}

/** `work` of each shard, by its number. */
function rebalance(harness: ControllerHarness, work: Readonly<Record<number, number>> = {}) {
  const loads = harness.config.shards.map((_, at) => ({ work: work[at] ?? 1, bytes: 0 }));
  return { kind: 'rebalance', loads: encodeLoads(loads) } as const;
}

function owned(harness: ControllerHarness, gid: number): readonly number[] {
  return [...harness.config.shards.entries()].flatMap(([at, shard]) => (shard.owner === gid ? [at] : []));
}

test('a balanced cluster is unchanged', () => {
  const harness = serving();
  expect(harness.ok(rebalance(harness))).toMatchObject({
    changed: false,
    message: 'the groups are balanced: nothing moves',
  });
  expect(harness.ok({ kind: 'rebalance', loads: new Uint8Array(0) })).toMatchObject({
    changed: false,
    message: expect.stringContaining('Not all loads are measured'),
  });
  harness.ok({ kind: 'move', shard: owned(harness, 1)[0] as number, gid: 2 });
  harness.doneAll();
  harness.ok(rebalance(harness));
  harness.doneAll();
  expect(harness.ok(rebalance(harness)).message).toContain('but for 1 shard placed by hand');
});

test('shard counts are rebalanced after cancelled moves', () => {
  const harness = serving();
  harness.ok(joinCommand({ 4: 's1 s2 s3' }));
  harness.ok({ kind: 'cancel', moveId: harness.config.number, shard: undefined });
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4, 4: 0 });
  expect(harness.ok({ kind: 'rebalance', loads: new Uint8Array(0) }).message).toBe(
    '3 shards move to group 4; see flotilla moves',
  );
  expect(harness.config.cause).toBe('rebalance');
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 3, 2: 3, 3: 3, 4: 3 });
});

test('hot shards of one group are exchanged for cold ones of the others', () => {
  const harness = serving();
  const [one, two, three] = owned(harness, 1);
  if (one === undefined || two === undefined || three === undefined)
    throw new Error('group 1 owns four shards');
  const hot = { [one]: 1000, [two]: 1000, [three]: 1000 };
  harness.ok(rebalance(harness, hot));
  expect(harness.open()).toHaveLength(4);
  harness.settleAll();
  expect(new Set([one, two, three].map((shard) => harness.config.shards[shard]?.owner))).toEqual(
    new Set([1, 2, 3]),
  );
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4 });
  expect(harness.ok(rebalance(harness, hot))).toMatchObject({ changed: false });
});

test('pinned shards move neither for count nor for load', () => {
  const harness = serving();
  const given = owned(harness, 1).slice(0, 3);
  for (const shard of given) harness.ok({ kind: 'move', shard, gid: 2 });
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 1, 2: 7, 3: 4 });
  harness.ok(rebalance(harness, Object.fromEntries(given.map((shard) => [shard, 1000]))));
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4, 3: 4 });
  for (const shard of given) expect(harness.config.shards[shard]?.owner).toBe(2);
});

test('moving shards are not redirected for load', () => {
  const harness = serving();
  harness.ok(joinCommand({ 4: 's1 s2 s3' }));
  const moves = harness.open();
  const hot = Object.fromEntries(moves.map((move) => [move.shard, 1000]));
  harness.ok(rebalance(harness, hot));
  for (const move of moves) {
    expect(harness.config.shards[move.shard]?.intent).toMatchObject({
      moveId: move.moveId,
      target: 4,
      next: 0,
    });
  }
});

test('malformed loads and loads for another shard count are refused', () => {
  const harness = serving();
  const few = encodeLoads([{ work: 1, bytes: 1 }]);
  expect(refusedBy(harness, () => harness.run({ kind: 'rebalance', loads: few })).code).toBe('bad-request');
  expect(refusedBy(harness, () => harness.run({ kind: 'rebalance', loads: new Uint8Array(17) })).code).toBe(
    'bad-request',
  );
});

test('a retry returns the original response even if the loads have changed', () => {
  const harness = serving();
  const [one, two] = owned(harness, 1);
  if (one === undefined || two === undefined) throw new Error('group 1 owns four shards');
  const first = harness.run(rebalance(harness, { [one]: 1000, [two]: 1000 }), 'r1');
  expect(first).toMatchObject({ ok: true, changed: true });
  expect(harness.run(rebalance(harness, { [one]: 990, [two]: 1010 }), 'r1')).toEqual(first);
});

test('without a group there is nothing to balance', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  expect(harness.ok(rebalance(harness))).toMatchObject({ changed: false });
});
