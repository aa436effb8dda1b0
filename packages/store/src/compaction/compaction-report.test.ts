import { Writer } from '@flotilla/base';
import { EMPTY_CONFIG } from '@flotilla/controller';
import { expect, test } from 'vitest';
import { type CompactionReport, compactingStore, compactionReport } from './compaction-report.ts';

const report: CompactionReport = { addressVersion: 3, isRunning: false, endedId: 2 };

test('a compaction lasts until its store reports the end or stops answering', () => {
  const config = { ...EMPTY_CONFIG, extensions: { compaction: { id: 9, storeId: 's2', addressVersion: 1 } } };
  const busy = (reports: Record<string, CompactionReport>) =>
    compactingStore(config, new Map(Object.entries(reports)));
  expect(busy({ s2: { ...report, endedId: 8 } })).toBe('s2');
  expect(busy({ s2: { ...report, endedId: 9 } })).toBeUndefined();
  expect(busy({ s1: report })).toBeUndefined();
  expect(busy({ s1: { ...report, isRunning: true } })).toBe('s1');
});

test('reports have the layout of version 0.2.0, and give its leader no reason to compact', () => {
  const former = (fileBytes: number, freeBytes: number, roomBytes: number, hasFailed: boolean) => {
    const out = new Writer(64);
    for (const number of [fileBytes, freeBytes, roomBytes, 3]) out.u53(number);
    out.bool(true);
    out.u53(2);
    out.bool(hasFailed);
    return out.take();
  };
  const running = { ...report, isRunning: true };
  expect(compactionReport.decode(former(500, 400, 900, true))).toEqual(running);
  expect(compactionReport.encode(running)).toEqual(former(0, 0, 0, false));
});
