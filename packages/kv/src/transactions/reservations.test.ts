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
