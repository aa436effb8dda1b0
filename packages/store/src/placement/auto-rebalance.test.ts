import { expect, test } from 'vitest';
import { AutoRebalance } from './auto-rebalance.ts';

test('rebalances every 30 s, one run at a time, and only after 30 s without moves', () => {
  let now = 0;
  let isDue = true;
  let finish: (() => void) | undefined;
  const runs: number[] = [];
  const driver = new AutoRebalance({
    now: () => now,
    isDue: () => isDue,
    balance: (done) => {
      runs.push(now);
      finish = done;
    },
  });
  const runTo = (second: number): void => {
    for (; now < second * 1_000; now += 1_000) driver.tick();
  };
  runTo(65);
  expect(runs).toEqual([30_000]);
  finish?.();
  runTo(70);
  expect(runs).toEqual([30_000, 65_000]);
  finish?.();
  // A move that is open from 90 s to 95 s restarts the period.
  runTo(90);
  isDue = false;
  runTo(95);
  isDue = true;
  runTo(130);
  expect(runs).toEqual([30_000, 65_000, 124_000]);
});
