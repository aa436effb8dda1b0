import { expect, test } from 'vitest';
import { metricsPage } from './page.ts';
import { storeMetrics } from './store-metrics.ts';

test('docs/reference/metrics.md matches the metric definitions', async () => {
  await expect(metricsPage()).toMatchFileSnapshot('../../../../docs/reference/metrics.md');
});

test('names follow the rules of Prometheus: one prefix, base units, the unit last, and total only for counters', () => {
  const names = storeMetrics.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  for (const { name, kind, label } of storeMetrics) {
    expect(name).toMatch(/^flotilla_[a-z]+(_[a-z]+)*$/);
    expect(name).not.toMatch(/_(ms|millis|kb|mb|count)(_|$)/);
    expect(name.endsWith('_total')).toBe(kind === 'counter');
    if (kind === 'histogram') expect(name).toMatch(/_seconds$/);
    expect(label ?? 'none').toMatch(/^(none|peer|reason|basis|state|result|direction|group|kind)$/);
  }
});
