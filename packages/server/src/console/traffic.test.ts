import type { ClusterOverview, StoreCounters } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { trafficBetween } from './traffic.ts';

const zero = { reads: 0, writes: 0, notLeader: 0, overloaded: 0, expired: 0, cpuMs: 0, memoryBytes: 1 };

/** Stores s1 and s2 are up and s3 is down. A store without counters runs an older version. */
function overviewAt(atMs: number, stores: Readonly<Record<string, Partial<StoreCounters>>>): ClusterOverview {
  const status = {
    stores: [
      { storeId: 's1', up: true, readMs: 0, writeMs: 5 },
      { storeId: 's2', up: true, readMs: 0, writeMs: 25 },
      { storeId: 's3', up: false, readMs: 0, writeMs: 0 },
    ],
  } as unknown as ClusterOverview['status'];
  const counters = Object.entries(stores).map(([storeId, counts]) => ({ storeId, atMs, ...zero, ...counts }));
  return { status, owners: [], operations: [30, 12], bytes: [], keys: [], pinned: [], counters, moves: [] };
}

test('rates are summed over the stores, and latency is that of the slowest', () => {
  const earlier = overviewAt(1_000, { s1: { reads: 100, cpuMs: 70 }, s2: {} });
  const later = overviewAt(6_000, {
    s1: { reads: 600, writes: 50, overloaded: 1, cpuMs: 2_570 },
    s2: { reads: 5, notLeader: 10, cpuMs: 7_500 },
  });
  expect(trafficBetween(earlier, later)).toEqual({
    reads: 101,
    writes: 10,
    operations: null,
    readMs: null,
    writeMs: 25,
    notLeader: 2,
    overloaded: 0.2,
    expired: 0,
    cpu: [
      { storeId: 's1', percent: 50, operations: 110 },
      { storeId: 's2', percent: 150, operations: 1 },
    ],
    memoryBytes: 2,
  });
});

test.each([
  ['runs an older version', {}],
  ['restarted', { s2: { reads: 900, cpuMs: 5 } }],
])('if a store %s, throughput falls back to the load of the shards', (_, second) => {
  const earlier = overviewAt(0, { s1: {}, s2: { cpuMs: 9 } });
  const later = overviewAt(5_000, { s1: { reads: 50, expired: 5 }, ...second });
  expect(trafficBetween(earlier, later)).toMatchObject({
    reads: null,
    writes: null,
    operations: 42,
    expired: 1,
    cpu: [{ storeId: 's1' }],
  });
});

test('without a recent baseline, rates are unknown and not zero', () => {
  const at = (atMs: number) => overviewAt(atMs, { s1: {}, s2: {} });
  expect(trafficBetween(undefined, at(0))).toMatchObject({ notLeader: null, operations: null, cpu: [] });
  expect(trafficBetween(at(0), at(15_000)).notLeader).toBe(0);
  expect(trafficBetween(at(0), at(15_001)).notLeader).toBeNull();
});
