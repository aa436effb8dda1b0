import { expect, test } from 'vitest';
import { estimatedMs } from './timed-work.ts';

test('the time before the first step is not extrapolated', () => {
  expect(estimatedMs({ atMs: 30_000, share: 0.25 }, { atMs: 40_000, share: 0.5 })).toBe(60_000);
});
