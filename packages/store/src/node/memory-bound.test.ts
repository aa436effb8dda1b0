import { expect, test } from 'vitest';
import { MemoryBound } from './memory-bound.ts';

const MIB = 2 ** 20;

test('the limits of the queues fall to what the other holders leave, and return', () => {
  const bound = new MemoryBound(256 * MIB);
  const used = { feeds: 0, requests: 10 * MIB };
  bound.count(() => used.feeds);
  const queues = [bound.limit('requests', () => used.requests), bound.limit('replies', () => 0)];
  const limitsWith = (feedsMiB: number): number[] => {
    used.feeds = feedsMiB * MIB;
    bound.tick();
    return queues.map(({ bytes }) => bytes / MIB);
  };
  expect([0, 162, 300, 0].map(limitsWith)).toEqual([
    [32, 48],
    [30, 20],
    [8, 12],
    [32, 48],
  ]);
});
