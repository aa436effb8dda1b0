import fc from 'fast-check';
import { expect, test } from 'vitest';

test('property tests draw the same values in every run without naming a seed', () => {
  expect(fc.sample(fc.integer(), 20)).toEqual(fc.sample(fc.integer(), 20));
});
