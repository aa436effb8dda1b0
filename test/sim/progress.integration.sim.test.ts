import { expect, test } from 'vitest';
import { runProgress } from '../../packages/testkit/src/progress/progress-run.ts';

const TIMEOUT_MS = 120_000;

test.each([
  [14, 'a backup and a doubling'],
  [24, 'a restore and a doubling'],
  [28, 'a backup and a move'],
  [55, 'a finalization and a join'],
])('the progress run of seed %i, which starts with %s, passes', { timeout: TIMEOUT_MS }, async (seed) => {
  const { failure, counts } = await runProgress({ seed });
  expect(failure?.report()).toBeUndefined();
  expect(counts.pairs).toBeGreaterThanOrEqual(4);
  expect(counts.calls).toBeGreaterThan(50);
});

test('a seed determines all events of its progress run', { timeout: TIMEOUT_MS }, async () => {
  const { counts } = await runProgress({ seed: 1 });
  expect((await runProgress({ seed: 1 })).counts).toEqual(counts);
});
