import { expect, test } from 'vitest';
import { planExpansion } from './expansion.ts';
import type { StoreOutlook } from './outlook.ts';

test('the join uses only the spare stores that the placement policy allows', () => {
  const stores = ['a1', 'b1', 'c1', 'a2', 'a3', 'b2'].map((storeId) => ({
    storeId,
    region: storeId[0],
    zone: '',
    replicas: 0,
    up: true,
  }));
  const cluster = {
    stores,
    groups: [{ gid: 1, replicas: stores.slice(0, 3) }],
    shardCount: 16,
    draining: [],
  };
  const busy = {
    storeId: 'a1',
    diskBytes: { daysUntilFull: null },
    utilization: { peak: 1, limit: 0.6, daysUntilFull: 3 },
  } as StoreOutlook;
  expect(planExpansion([busy], cluster).join?.command).toBe('flotilla join 2=a2,a3,b2');
  const placements = { default: { survive: 'region' } } as const;
  expect(planExpansion([busy], { ...cluster, placements }).join?.command).toBe('flotilla join 2=a2,b2,NEW1');
});
