import { Prng } from '@flotilla/base';
import { expect, test } from 'vitest';
import { type Range, RangePlan } from './range-planner.ts';

function rangesOf(rows: readonly (readonly [home: number, bytes: number, work?: number])[]): Range[] {
  return rows.map(([home, bytes, work = 0], shard) => ({ shard, home, bytes, work, mayMove: true }));
}

function applied(ranges: readonly Range[], { destinations }: RangePlan): Range[] {
  return ranges.map((range) => ({ ...range, home: destinations.get(range.shard) ?? range.home }));
}

function imbalance(ranges: readonly Range[], gids: readonly number[], field: 'bytes' | 'work'): number {
  const sums = gids.map((gid) =>
    ranges.reduce((sum, range) => sum + (range.home === gid ? range[field] : 0), 0),
  );
  return (gids.length * Math.max(...sums)) / sums.reduce((sum, each) => sum + each);
}

test('the eleventh group receives ranges, although the others are only a tenth above the mean', () => {
  const ranges = rangesOf(Array.from({ length: 40 }, (_, at) => [1 + (at % 10), 100]));
  const gids = Array.from({ length: 11 }, (_, at) => at + 1);
  expect([...new RangePlan(ranges, gids).balance().destinations.values()]).toEqual([11, 11, 11]);
});

test('a large range is not copied for a small gain', () => {
  expect(
    new RangePlan(
      rangesOf([
        [1, 100],
        [1, 2],
        [2, 98],
      ]),
      [1, 2],
    ).balance().destinations.size,
  ).toBe(0);
});

test('a light load does not move data', () => {
  const ranges = rangesOf([
    [1, 50, 10],
    [1, 50, 10],
    [2, 50],
    [2, 50],
  ]);
  expect(new RangePlan(ranges, [1, 2]).balance().destinations.size).toBe(0);
});

test('a range that may not move stays', () => {
  const ranges = rangesOf([
    [1, 50],
    [1, 50],
    [1, 0],
    [1, 0],
  ]).map((range) => ({ ...range, mayMove: false }));
  const plan = new RangePlan(ranges, [1, 2]).balance().dealEmptyRanges();
  plan.offer(0);
  plan.separate(2, [3]);
  expect(plan.destinations.size).toBe(0);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'random ranges end even, and a second plan is empty, with seed %d',
  (seed) => {
    const random = new Prng(seed);
    const gids = Array.from({ length: 2 + random.below(6) }, (_, at) => at + 1);
    const ranges = rangesOf(
      Array.from({ length: 30 * gids.length }, () => [
        random.below(3),
        random.chance(0.3) ? 0 : 20 + random.below(80),
        random.chance(0.6) ? 0 : random.below(1_000),
      ]),
    );
    const after = applied(ranges, new RangePlan(ranges, gids).assignRemainder().balance().dealEmptyRanges());
    expect(imbalance(after, gids, 'bytes')).toBeLessThan(1.2);
    expect(imbalance(after, gids, 'work')).toBeLessThan(1.2);
    expect(new RangePlan(after, gids).assignRemainder().balance().dealEmptyRanges().destinations.size).toBe(
      0,
    );
  },
);
