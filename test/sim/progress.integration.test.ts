// @module-tag release
import { expect, test } from 'vitest';
import { ApiCluster } from '../../packages/testkit/src/progress/api-cluster.ts';
import { runProgress } from '../../packages/testkit/src/progress/progress-run.ts';
import { Traffic } from '../../packages/testkit/src/progress/traffic.ts';

test.each([
  [13, 'a backup and a doubling'],
  [23, 'a restore and a doubling'],
  [26, 'a backup and a move'],
])('the progress run of seed %i, which starts with %s, passes', async (seed) => {
  const { failure, counts } = await runProgress({ seed });
  expect(failure?.report()).toBeUndefined();
  expect(counts.pairs).toBeGreaterThanOrEqual(4);
  expect(counts.calls).toBeGreaterThan(50);
});

test('a seed determines all events of its progress run', { tags: 'release' }, async () => {
  const { counts } = await runProgress({ seed: 1 });
  expect((await runProgress({ seed: 1 })).counts).toEqual(counts);
});

// A refusal also counts as progress, so something must show that the actions can succeed.
test('actions that do not conflict are not refused', async () => {
  const pairs = (['backup', 'move', 'double', 'join'] as const).map((name) => [name, 'compact'] as const);
  const { failure, counts } = await runProgress({ seed: 1, pairs });
  expect(failure?.report()).toBeUndefined();
  expect(counts).toMatchObject({ pairs: 4, refusals: 0 });
});

test('key ranges split beside other actions, without a refusal', async () => {
  const pairs = [
    ['split', 'backup'],
    ['spread', 'join'],
  ] as const;
  const { failure, counts } = await runProgress({ seed: 1, layout: 'range', pairs });
  expect(failure?.report()).toBeUndefined();
  expect(counts).toMatchObject({ pairs: 2, refusals: 0 });
});

test('a split that has waited for a spread may then be refused', async () => {
  const { failure } = await runProgress({ seed: 27_042_127, layout: 'range' });
  expect(failure?.report()).toBeUndefined();
});

test.each([
  [3, 'split', 1],
  [9, 'move', 0],
] as const)('a restore of key ranges ends in seed %i, beside a %s', async (seed, other, refusals) => {
  const { failure, counts } = await runProgress({ seed, layout: 'range', pairs: [['restore', other]] });
  expect(failure?.report()).toBeUndefined();
  expect(counts).toMatchObject({ pairs: 1, refusals });
});

test('a call that is stuck when the faults begin fails the run', () => {
  const cluster = new ApiCluster(1, 2);
  const traffic = new Traffic(cluster);
  void traffic.call('a get', () => new Promise(() => {}));
  cluster.sim.world.time.advance(1_000);
  expect(() => traffic.beginFaults()).toThrow('a get took 1000 ms without any fault');
});
