import { expect, test } from 'vitest';
import { storageTuning } from './limits.ts';
import { LogGarbage } from './log-garbage.ts';
import type { AbandonedRun } from './log-recovery.ts';

function runs(size: { readonly bytes?: number }): AbandonedRun[] {
  return Array.from({ length: 1_000 }, (_, first) => ({
    group: new Uint8Array(8),
    epoch: 1,
    first,
    ...size,
  }));
}

test('compacted runs are removed slightly faster than new ones are written, without saved-up budget', () => {
  const garbage = new LogGarbage([]);
  garbage.takeFor(1e9, 1);
  garbage.add(runs({ bytes: 10_000 }));
  const taken = Array.from({ length: 800 }, () => garbage.takeFor(1_000, 1)).flat();
  expect(taken.map(({ first }) => first)).toEqual(Array.from({ length: 90 }, (_, first) => first));
});

test('small runs are removed in batches', () => {
  const garbage = new LogGarbage(runs({ bytes: 200 }));
  const counts = Array.from({ length: 400 }, () => garbage.takeFor(200, 1).length).filter(
    (count) => count > 0,
  );
  expect(counts).toHaveLength(10);
  expect(Math.min(...counts)).toBeGreaterThan(40);
});

test('the runs of a removed replica use no byte budget', () => {
  expect(new LogGarbage(runs({})).takeFor(1, 0)).toHaveLength(storageTuning.garbageDeletesMax);
});

test('a transaction of many groups removes more runs than it writes', () => {
  expect(new LogGarbage(runs({ bytes: 100 })).takeFor(60_000, 600).length).toBeGreaterThan(600);
});

test('large runs are removed in many small transactions', () => {
  const garbage = new LogGarbage(runs({ bytes: storageTuning.garbageBytesMax / 4 }));
  expect(garbage.takeMany()).toHaveLength(4);
  expect(new LogGarbage(runs({ bytes: 2 * storageTuning.garbageBytesMax })).takeMany()).toHaveLength(1);
});
