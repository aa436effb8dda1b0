import { expect, test } from 'vitest';
import { FilledRanges } from './filled-ranges.ts';

/** Returns `count` committed hints of one byte each. */
function withHints(count: number, portionBytes: number): FilledRanges {
  const ranges = new FilledRanges(portionBytes);
  for (let at = 0; at < count; at++) ranges.add(Uint8Array.of(1), Uint8Array.of(2), 1);
  ranges.commit();
  return ranges;
}

test('no more than 1,024 hints are kept', () => {
  expect(withHints(2_000, 2_000).takeBatch()).toHaveLength(1_024);
});

test('a backlog needs three waiting batches and a copy that makes up most writes, early ones included', () => {
  const ranges = withHints(40, 10);
  expect(ranges.takeBatch()).toHaveLength(10);
  expect([ranges.isBacklogged(79), ranges.isBacklogged(80)]).toEqual([true, false]);
  ranges.takeBatch();
  expect(ranges.isBacklogged(40)).toBe(false);
});
