import { expect, test } from 'vitest';
import { ApiCluster } from '../../packages/testkit/src/progress/api-cluster.ts';
import { runProgress } from '../../packages/testkit/src/progress/progress-run.ts';
import { Traffic } from '../../packages/testkit/src/progress/traffic.ts';

test.each([
  [14, 'a backup and a doubling'],
  [24, 'a restore and a doubling'],
  [28, 'a backup and a move'],
  [55, 'a finalization and a join'],
  [6_201_007, 'actions that leave five groups to a greedy client'],
  [6_202_187, 'actions that leave a light client on a saturated follower'],
  [7_200_006, 'actions that leave a leader with only large batches'],
  [7_200_047, 'actions that leave a store which the smallest windows saturate'],
  [7_200_389, 'actions that leave stores which are saturated without a queue'],
])('the progress run of seed %i, which starts with %s, passes', async (seed) => {
  const { failure, counts } = await runProgress({ seed });
  expect(failure?.report()).toBeUndefined();
  expect(counts.pairs).toBeGreaterThanOrEqual(4);
  expect(counts.calls).toBeGreaterThan(50);
});

test('a seed determines all events of its progress run', async () => {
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

test('a call that is stuck when the faults begin fails the run', () => {
  const cluster = new ApiCluster(1, 2);
  const traffic = new Traffic(cluster);
  void traffic.call('a get', () => new Promise(() => {}));
  cluster.sim.world.time.advance(1_000);
  expect(() => traffic.beginFaults()).toThrow('a get took 1000 ms without any fault');
});
