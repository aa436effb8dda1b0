import { expect, test } from 'vitest';
import type { Instant } from '../backup/periods.ts';
import { LargestDeletion } from './largest-deletion.ts';

// A point is written as seconds/writes/deletes. The result is the second before, the deletes, and those of that point.
test.each([
  ['spans points', '10/9/0 20/0/1 30/0/90 40/7/5 50/7/5', [10, 96, 0]],
  ['does not reach back over the writes of its keys', '10/90/1 20/0/89', [10, 89, 1]],
  ['does not reach back over an idle time', '10/0/5 71/0/90', [10, 90, 5]],
  ['stands out from steady deletes', '10/5/5 20/5/5 30/5/90', [20, 90, 5]],
  ['is the later of two equal ones', '10/0/5 20/0/0 30/0/5 40/0/0 50/0/4', [20, 5, 0]],
])('the largest deletion %s', (_, points, expected) => {
  const largest = new LargestDeletion();
  let before = { time: 0 } as Instant;
  for (const text of points.split(' ')) {
    const [seconds = 0, writes = 0, deletes = 0] = text.split('/').map(Number);
    const point = { time: 1_000 * seconds } as Instant;
    largest.add({ event: 'changes', point, before, writes, deletes });
    before = point;
  }
  const { found } = largest;
  expect(found && [found.before.time / 1_000, found.deletes, found.earlierDeletes]).toEqual(expected);
});
