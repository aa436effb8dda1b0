import { expect, test } from 'vitest';
import { Credit } from './credit.ts';

test('suspends advances after more than two are wasted, and resumes as the bucket refills', () => {
  const credit = new Credit(1_000);
  credit.recordLoss(2_000, 50_000);
  expect(credit.advance(50_000)).toBe(1_000);
  credit.recordLoss(500, 50_000);
  expect([50_000, 50_499, 50_500].map((nowMs) => credit.advance(nowMs))).toEqual([0, 0, 1_000]);
});

test('suspends advances for at most eight seconds', () => {
  const credit = new Credit(1_000);
  credit.recordLoss(1e9, 0);
  expect([7_999, 8_000].map((nowMs) => credit.advance(nowMs))).toEqual([0, 1_000]);
});
