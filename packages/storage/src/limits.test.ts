import { expect, test } from 'vitest';
import { flushLimits, ingestedBytesOf } from './limits.ts';

test('the flush interval of a store staggers its flushes of ingested records', () => {
  const mebibytes = [0.75, 1, 1.25].map((share) => ingestedBytesOf(share * flushLimits.paceMs) / 2 ** 20);
  expect(mebibytes).toEqual([8, 16, 24]);
});
