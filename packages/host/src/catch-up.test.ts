import { expect, test } from 'vitest';
import { LogRetention } from './catch-up.ts';
import type { Replica } from './replica.ts';

test.each([
  ['far behind keeps what it lacks', 900, 992, 900, true],
  ['that lacks few entries, but more than the log would keep, keeps them too', 940, 992, 940, true],
  ['that lacks no more than the log keeps is a member like all others', 992, 992, 992, false],
])('a member behind a snapshot %s', (_, match, usualTo, to, isHeld) => {
  const progress = new Map([[2, { state: 'replicate', match }]]);
  const raft = { status: () => ({ progress, firstIndex: 1 }) };
  const trail = { keepsUp: (reached: number) => reached >= 936 };
  const retention = new LogRetention();
  retention.retain(2, 0);
  const replica = { raft, trail } as unknown as Replica;
  expect([retention.droppableTo(replica, usualTo), retention.followers.has(2)]).toEqual([to, isHeld]);
});
