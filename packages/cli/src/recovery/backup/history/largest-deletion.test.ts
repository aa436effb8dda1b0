import { PassThrough } from 'node:stream';
import type { Instant } from '@flotilla/client/internal/timelines';
import { expect, test } from 'vitest';
import { Output } from '../../../framework/output.ts';
import { printDeletion } from './history-report.ts';
import { type Deletion, LargestDeletion } from './largest-deletion.ts';

// A point is written as seconds/writes/deletes. The result is the second before, the deletes, and all earlier ones.
test.each([
  ['spans points', '10/9/0 20/0/1 30/0/90 40/7/5 50/7/5', [10, 96, 0]],
  ['does not reach back over the writes of its keys', '10/90/1 20/0/89', [10, 89, 1]],
  ['does not reach back over an idle time', '10/0/5 71/0/90', [10, 90, 5]],
  ['stands out from steady deletes', '10/5/5 20/5/5 30/5/90', [20, 90, 10]],
  ['is the later of two equal ones', '10/0/5 20/0/0 80/0/5 90/0/0 150/0/4', [20, 5, 5]],
  ['spans points that change only other keys', '10/0/0 20/0/5 30/0/0 40/0/5 50/0/0 60/0/5', [10, 15, 0]],
  ['spans a few writes', '10/0/0 20/0/50 30/2/0 40/0/50', [10, 100, 0]],
  ['does not span many writes', '10/0/5 20/90/0 30/0/90', [20, 90, 5]],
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
  expect(found && [found.before.time / 1_000, found.deletes, found.allEarlierDeletes]).toEqual(expected);
});

test('the advice names the writes that its state lacks, and the backups that may have them', async () => {
  const at = (time: number): Instant => ({ id: `b${time}`, backupId: `b${time}`, time }) as Instant;
  const largest = new LargestDeletion();
  largest.add({ event: 'changes', before: at(1), point: at(3), writes: 500, deletes: 610 });
  const stdout = new PassThrough({ encoding: 'utf8' });
  const output = new Output({ json: false, stdout, stderr: stdout });
  await printDeletion(output, largest.found as Deletion, [], [1, 2, 4].map(at));
  await output.flush();
  expect(String(stdout.read())).toMatch(/lacks 500 writes .*\n.* --id b2 --plan\n$/);
});
