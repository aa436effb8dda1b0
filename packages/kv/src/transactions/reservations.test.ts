import { expect, test } from 'vitest';
import { Reservations } from './reservations.ts';

test.each([
  [200, 1_000],
  [1_500, 3_000],
  [4_999, 5_000],
])('a waiter that retries after %i ms holds off new locks for %i ms', (intervalMs, protectedMs) => {
  const reservations = new Reservations();
  const span = { from: 'n', to: 'n\0' };
  for (const nowMs of [0, intervalMs]) {
    reservations.noteAttempt(span, false, true, nowMs);
    reservations.noteCounterWait(1, new Set(['n']), nowMs);
  }
  const protectionAt = (nowMs: number): boolean[] => [
    reservations.starvedBy([], [span], nowMs).length > 0,
    reservations.delaysIncrements(['n'], 2, nowMs),
  ];
  expect(protectionAt(intervalMs + protectedMs - 1)).toEqual([true, true]);
  expect(protectionAt(intervalMs + protectedMs)).toEqual([false, false]);
});

const keys = [{ from: 'n', to: 'n\0' }];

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
