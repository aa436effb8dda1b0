import { expect, test } from 'vitest';
import { CopyLimits } from './copy-limits.ts';

test('a copy is no longer reported once it has ended', () => {
  let now = 0;
  let isMoving = true;
  const limits = new CopyLimits(() => now, {
    move: () => (isMoving ? 'clients' : undefined),
    split: () => undefined,
    snapshot: () => undefined,
  });
  for (; now < 5_000; now += 100) limits.tick();
  expect(limits.slowCopies).toEqual([{ kind: 'move', limit: 'clients' }]);
  isMoving = false;
  expect(limits.slowCopies).toEqual([]);
});
