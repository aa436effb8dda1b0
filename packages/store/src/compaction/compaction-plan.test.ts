import { EMPTY_CONFIG } from '@flotilla/controller';
import { type ClusterConfig, newGroupRecord } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { chooseStore, compactingStore } from './compaction-plan.ts';
import {
  type CompactionReport,
  decodeCompactionReport,
  encodeCompactionReport,
} from './compaction-report.ts';

const MIB = 2 ** 20;

/** s3 holds no replica. */
const config: ClusterConfig = {
  ...EMPTY_CONFIG,
  policy: { ...EMPTY_CONFIG.policy, autoCompact: true },
  controller: newGroupRecord(
    0,
    1,
    ['s1', 's2'].map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'i' })),
  ),
  stores: ['s1', 's2', 's3'].map((storeId) => ({
    storeId,
    incarnation: 'i',
    address: '',
    addressVersion: 1,
    zone: '',
    draining: false,
  })),
};

function report(fileMib: number, freeMib: number, more: Partial<CompactionReport> = {}): CompactionReport {
  const usage = { fileBytes: fileMib * MIB, freeBytes: freeMib * MIB, roomBytes: 1e12 };
  return { ...usage, addressVersion: 1, isRunning: false, endedId: 0, hasFailedRecently: false, ...more };
}

const dense = report(100, 0);
const sparse = report(1_000, 900);

function choose(
  reports: Record<string, CompactionReport>,
  change: Partial<ClusterConfig> = {},
): string | undefined {
  return chooseStore({ ...config, ...change }, new Map(Object.entries(reports)));
}

test.each([
  [64, 64, true],
  [63, 63, false],
  [400, 300, true],
  [400, 299, false],
  [2_048, 1_024, true],
  [2_049, 1_024, false],
  [2_000, 1_023, false],
])('a file of %i MiB with %i MiB free is compacted: %s', (fileMib, freeMib, isDue) => {
  expect(choose({ s1: dense, s2: report(fileMib, freeMib) })).toBe(isDue ? 's2' : undefined);
});

test('the store that gains the most goes first, unless it lacks room or has failed', () => {
  const withS2 = (more: Partial<CompactionReport>) => choose({ s1: sparse, s2: report(2_000, 1_900, more) });
  expect(withS2({ roomBytes: 100 * MIB })).toBe('s2');
  expect(withS2({ roomBytes: 100 * MIB - 1 })).toBe('s1');
  expect(withS2({ hasFailedRecently: true })).toBe('s1');
});

test('nothing is compacted while a store with replicas is missing', () => {
  expect(choose({ s1: sparse, s2: dense })).toBe('s1');
  expect(choose({ s1: sparse, s3: dense })).toBeUndefined();
});

test.each<[string, Partial<ClusterConfig>]>([
  ['without the policy', { policy: EMPTY_CONFIG.policy }],
  ['in maintenance mode', { policy: { ...config.policy, maintenance: true } }],
  ['during a move', { shards: [{ intent: {} } as ClusterConfig['shards'][number]] }],
  ['during a membership change', { controller: { ...config.controller, change: {} as never } }],
  [
    'before a store has learned of its turn',
    { extensions: { compaction: { id: 9, storeId: 's2', addressVersion: 1 } } },
  ],
])('nothing is compacted %s', (_name, change) => {
  expect(choose({ s1: sparse, s2: dense }, change)).toBeUndefined();
});

test('a compaction lasts until its store reports the end or stops answering', () => {
  const started = { ...config, extensions: { compaction: { id: 9, storeId: 's2', addressVersion: 1 } } };
  const busy = (reports: Record<string, CompactionReport>) =>
    compactingStore(started, new Map(Object.entries(reports)));
  expect(busy({ s2: { ...dense, endedId: 8 } })).toBe('s2');
  expect(busy({ s2: { ...dense, endedId: 9 } })).toBeUndefined();
  expect(busy({ s1: dense })).toBeUndefined();
  expect(busy({ s1: { ...dense, isRunning: true } })).toBe('s1');
});

test('a report survives encoding', () => {
  const sent = report(5, 4, { addressVersion: 3, endedId: 2, isRunning: true });
  expect(decodeCompactionReport(encodeCompactionReport(sent))).toEqual(sent);
});
