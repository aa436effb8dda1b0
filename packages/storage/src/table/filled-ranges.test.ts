import { expect, test } from 'vitest';
import { FilledRanges } from './filled-ranges.ts';

/** Returns `count` committed hints of one byte each. */
function told(count: number, portionBytes: number): FilledRanges {
  const ranges = new FilledRanges(portionBytes);
  for (let at = 0; at < count; at++) ranges.add(Uint8Array.of(1), Uint8Array.of(2), 1);
  ranges.commit();
  return ranges;
}

test('no more than 1,024 hints are kept', () => {
  expect(told(2_000, 2_000).takePortion()).toHaveLength(1_024);
});

test('a backlog needs three waiting batches and a copy that makes up most writes, early ones included', () => {
  const ranges = told(40, 10);
  expect(ranges.takePortion()).toHaveLength(10);
  expect([ranges.floods(79), ranges.floods(80)]).toEqual([true, false]);
  ranges.takePortion();
  expect(ranges.floods(40)).toBe(false);
});
