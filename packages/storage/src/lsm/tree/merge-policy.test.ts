import { expect, test } from 'vitest';
import { bytes } from '../test-harness.ts';
import { defaultLsmTuning as tuning } from '../tuning.ts';
import { stepsBeforeFlush } from './merge-policy.ts';
import { MergeQueue } from './merge-queue.ts';

test('a flush waits for more steps as runs accumulate, but never for more than 16 below the limit', () => {
  const steps = [2, 7, 8, 10, 11, 19, 20].map((runs) =>
    stepsBeforeFlush(runs, 2 * tuning.tableBytes, tuning),
  );
  expect(steps).toEqual([0, 1, 2, 8, 16, 16, Number.POSITIVE_INFINITY]);
});

test.each([
  [16, true],
  [19, false],
])('with %i runs and much excess, a full merge starts: %s', (count, isFull) => {
  const version = Array.from({ length: count }, (_, at) => {
    // Four small runs, and many large ones.
    const size = tuning.smallRunBytes * (at < 4 ? 1 : 100 + at);
    const table = {
      number: at,
      format: 1 as const,
      salt: 0,
      bytes: size,
      footerAt: size,
      entries: 1,
      tombstones: 0,
    };
    return { id: count - at, slices: [{ from: bytes('a'), to: bytes('z'), start: 0, end: size, table }] };
  });
  const step = new MergeQueue(
    tuning,
    () => false,
    () => 1,
  ).next({ version, mergeable: version, excluded: [] }, false);
  expect(step?.dropsTombstones).toBe(isFull);
});
