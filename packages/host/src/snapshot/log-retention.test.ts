import { expect, test } from 'vitest';
import type { Replica } from '../replica/replica.ts';
import { LogRetention } from './log-retention.ts';

test.each([
  ['is retained for a follower that is far behind', 900, 992, 900, true],
  ['is retained for a follower whose short lag exceeds the normal limit', 940, 992, 940, true],
  ['is released once the lag is within the normal limit', 992, 992, 992, false],
])('after a snapshot, the log %s', (_, match, usualTo, to, isHeld) => {
  const progress = new Map([[2, { state: 'replicate', match }]]);
  const raft = { status: () => ({ progress, firstIndex: 1 }) };
  const trail = { keepsUp: (reached: number) => reached >= 936 };
  const retention = new LogRetention();
  retention.retain(2, 0);
  const replica = { raft, trail } as unknown as Replica;
  expect([retention.droppableTo(replica, usualTo), retention.followers.has(2)]).toEqual([to, isHeld]);
});
