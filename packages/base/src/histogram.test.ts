import { expect, test } from 'vitest';
import { Histogram } from './histogram.ts';

test('a value is counted in the first bucket whose bound it does not exceed', () => {
  const histogram = new Histogram([1, 10]);
  for (const value of [0, 1, 1.001, 10, 10.001, 1e9]) histogram.observe(value);
  expect(histogram.counts).toEqual([2, 2, 2]);
  expect(histogram.count).toBe(6);
  expect(histogram.sum).toBeCloseTo(1e9 + 22.002);
});

test('empty or non-increasing bounds are rejected', () => {
  expect(() => new Histogram([1, 1])).toThrow('histogram bounds must be increasing: 1, 1');
  expect(() => new Histogram([])).toThrow('histogram bounds must be increasing');
});
