import { Histogram } from '@flotilla/base';
import { expect, test } from 'vitest';
import { RecentLatency } from './recent-latency.ts';

test('latency reflects only the last period', () => {
  let now = 0;
  const totals = new Histogram([1, 5, 50]);
  const latency = new RecentLatency(
    () => totals,
    () => now,
  );
  const run = (times: number, ms: number): readonly number[] => {
    for (let second = 0; second < 5; second++) {
      now += 1_000;
      for (let time = 0; time < times; time++) totals.observe(ms);
      latency.tick();
    }
    return [latency.meanMs, latency.p99Ms];
  };
  expect(run(10, 2)).toEqual([2, 5]);
  expect(run(10, 40)).toEqual([40, 50]);
  for (let time = 0; time < 2; time++) totals.observe(45);
  expect(run(20, 1)[1], '2 of 102 samples are slow').toBe(50);
  totals.observe(45);
  expect(run(20, 1)[1], '1 of 101 samples is slow').toBe(1);
  expect(run(1, 400)[1], 'beyond all bounds').toBe(50);
  expect(run(0, 0)).toEqual([0, 0]);
});
