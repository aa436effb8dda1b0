import type { Part } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Reservations } from './reservations.ts';

const part: Part = { shard: 0, checks: [], writes: [{ key: Uint8Array.of(110), value: undefined, ttl: 0 }] };
const claimant = (priority: number) => ({
  priority,
  attempt: { session: new Uint8Array(16), floor: 0, seq: priority },
});

test.each([
  [200, 1_000],
  [1_500, 3_000],
  [4_999, 5_000],
])('a waiter that retries after %i ms holds off new locks for %i ms', (intervalMs, protectedMs) => {
  const reservations = new Reservations();
  const span = { from: 'n', to: 'n\0' };
  for (const nowMs of [0, intervalMs]) {
    reservations.noteAttempt(span, false, true, nowMs);
    reservations.noteWait(claimant(1), part, nowMs);
  }
  const protectionAt = (nowMs: number): boolean[] => [
    reservations.starvedBy([], [span], nowMs).length > 0,
    reservations.delaysLocks(claimant(2), [], [span], nowMs),
  ];
  expect(protectionAt(intervalMs + protectedMs - 1)).toEqual([true, true]);
  expect(protectionAt(intervalMs + protectedMs)).toEqual([false, false]);
});

const keys = [{ from: 'n', to: 'n\0' }];

test('a starved attempt holds off only the conflicting locks of younger transactions, until it ends', () => {
  const reservations = new Reservations();
  const delays = (priority: number, checks = keys): boolean =>
    reservations.delaysLocks(claimant(priority), checks, [], 100);
  for (const nowMs of [0, 99]) reservations.noteWait(claimant(2), part, nowMs);
  expect(delays(3)).toBe(false);
  reservations.noteWait(claimant(2), part, 100);
  expect([delays(1), delays(2), delays(3), delays(3, [{ from: 'o', to: 'p' }])]).toEqual([
    false,
    false,
    true,
    false,
  ]);
  reservations.endWait(claimant(2).attempt);
  expect(delays(3)).toBe(false);
});

test.each([Number.POSITIVE_INFINITY, 9])(
  'a write of priority %d waits only for the reservations that began before its first refusal',
  (priority) => {
    const reservations = new Reservations();
    const delays = (id: string): boolean => reservations.delaysWrites(id, keys, priority, 0);
    reservations.reserve(2, keys, 0);
    expect(delays('early')).toBe(true);
    reservations.reserve(1, keys, 0);
    expect([delays('early'), delays('late')]).toEqual([true, true]);
    reservations.release(2);
    // Neither a renewal nor an admission changes the order.
    reservations.reserve(1, keys, 0);
    expect(['early', 'early', 'late', 'new'].map(delays)).toEqual([false, false, true, true]);
  },
);

test('a shard remembers 1,024 delayed writes, for 5 s after their last refusals', () => {
  const reservations = new Reservations();
  const delays = (id: number, nowMs: number): boolean => reservations.delaysWrites(`${id}`, keys, 9, nowMs);
  reservations.reserve(1, keys, 0);
  for (let id = 1; id <= 1_025; id++) delays(id, 0);
  delays(1, 500);
  reservations.reserve(2, keys, 4_999);
  expect([delays(1_024, 4_999), delays(1_025, 4_999)]).toEqual([false, true]);
  expect([delays(1, 5_000), delays(2, 5_000)]).toEqual([false, true]);
});
