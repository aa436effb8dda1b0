import { expect, test } from 'vitest';
import { TimeSlice } from './time-slice.ts';

test.each([
  [128, 32],
  [1_048_576, 1],
])('with steps of %i bytes, an expired slice ends after step %i', (bytes, steps) => {
  const slice = new TimeSlice(0);
  let count = 1;
  while (!slice.isOver(bytes)) count++;
  expect(count).toBe(steps);
});
