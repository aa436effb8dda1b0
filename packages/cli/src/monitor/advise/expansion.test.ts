import { expect, test } from 'vitest';
import { planExpansion } from './expansion.ts';
import type { StoreOutlook } from './outlook.ts';

const running = { isUp: true, draining: false, diskFreeBytes: 1e12, diskTotalBytes: 1e12 };

test('the join uses only the spare stores that the placement policy allows', () => {
  const stores = ['a1', 'b1', 'c1', 'a2', 'a3', 'b2'].map((storeId) => ({
    storeId,
    region: storeId[0],
    zone: '',
    replicas: 0,
    ...running,
  }));
  const cluster = {
    stores,
    groups: [{ gid: 1, replicas: stores.slice(0, 3) }],
    shardCount: 16,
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

test('stores with a read replica or an incoming voter hold data: a join relieves them and does not use them', () => {
  const stores = ['s1', 's2', 's3', 'edge', 'next'].map((storeId) => ({
    storeId,
    zone: '',
    replicas: 1,
    ...running,
  }));
  const group = { gid: 1, replicas: stores.slice(0, 3), learners: stores.slice(3, 4), incoming: stores[4] };
  const cluster = { stores, groups: [group], shardCount: 16 };
  for (const storeId of ['s1', 'edge']) {
    const filling = {
      storeId,
      diskBytes: { peak: 150, limit: 100, daysUntilFull: 3 },
      stateBytes: { peak: 150 },
      utilization: { daysUntilFull: null },
    } as StoreOutlook;
    expect(planExpansion([filling], cluster).join?.command).toBe('flotilla join 2=NEW1,NEW2,NEW3');
  }
});
