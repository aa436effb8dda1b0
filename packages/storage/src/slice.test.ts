import { expect, test } from 'vitest';
import { Slice } from './slice.ts';

test.each([
  [128, 32],
  [1_048_576, 1],
])('a slice without time left ends after steps of %i bytes: %i of them', (bytes, steps) => {
  const slice = new Slice(0);
  let count = 1;
  while (!slice.isOver(bytes)) count++;
  expect(count).toBe(steps);
});
