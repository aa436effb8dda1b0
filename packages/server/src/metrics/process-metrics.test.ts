import { expect, test } from 'vitest';
import { ProcessMetrics } from './process-metrics.ts';

function lagOf(page: string, statistic: string): number {
  return Number(new RegExp(`^nodejs_eventloop_lag_${statistic}_seconds (.*)$`, 'm').exec(page)?.[1]);
}

test('the delay of the event loop covers the ticks since the last scrape', async () => {
  const metrics = new ProcessMetrics();
  for (const ms of [0, 2, 2, 2, 400]) metrics.recordDelay(ms);
  const page = await metrics.expose();
  expect(lagOf(page, 'p50')).toBeCloseTo(0.002, 4);
  expect(lagOf(page, 'p99')).toBeCloseTo(0.4, 2);
  expect(lagOf(page, 'max')).toBeCloseTo(0.4, 2);
  expect(lagOf(await metrics.expose(), 'max')).toBe(0);
});
