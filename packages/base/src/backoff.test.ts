import { expect, test } from 'vitest';
import { backoffMs } from './backoff.ts';

test('the delay doubles up to the maximum', () => {
  expect([0, 1, 2, 3, 5_000].map((retries) => backoffMs(retries, 25, 150))).toEqual([25, 50, 100, 150, 150]);
});

test('a zero delay stays zero after any number of retries', () => {
  expect(backoffMs(5_000, 0, 150)).toBe(0);
});
