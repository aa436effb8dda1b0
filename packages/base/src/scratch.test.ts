import { expect, test } from 'vitest';
import { Scratch } from './scratch.ts';

test('scratch memory has the requested length regardless of earlier calls', () => {
  const scratch = new Scratch();
  const lengths = [0, 10, 10, 3, 21, 16_384, 16_385, 0, 9_000];
  expect(lengths.map((length) => scratch.take(length).length)).toEqual(lengths);
});

test('scratch memory is reused', () => {
  const scratch = new Scratch();
  expect(scratch.take(100).buffer).toBe(scratch.take(50).buffer);
});
