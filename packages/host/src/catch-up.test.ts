import { expect, test } from 'vitest';
import { droppableTo } from './catch-up.ts';
import type { Replica } from './replica.ts';

test.each([
  ['far behind keeps what it lacks', 900, 992, 900, true],
  ['that lacks few entries, but more than the log would keep, keeps them too', 940, 992, 940, true],
  ['that lacks no more than the log keeps is a member like all others', 992, 992, 992, false],
])('a member behind a snapshot %s', (_, match, usualTo, to, isHeld) => {
  const progress = new Map([[2, { state: 'replicate', match }]]);
  const raft = { status: () => ({ progress, firstIndex: 1 }) };
  const trail = { keepsUp: (reached: number) => reached >= 936 };
  const replica = { catchingUp: new Map([[2, 0]]), raft, trail } as unknown as Replica;
  expect([droppableTo(replica, usualTo), replica.catchingUp.has(2)]).toEqual([to, isHeld]);
});
