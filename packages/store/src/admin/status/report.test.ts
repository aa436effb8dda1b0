import { DecodeError } from '@flotilla/base';
import { expect, test } from 'vitest';
import { decodeReport, encodeReport, reportReply, type StoreReport } from './report.ts';

const report: StoreReport = {
  storeId: 's1',
  vitals: {
    version: '0.1.0',
    aheadMs: -2.5,
    diskFreeBytes: 5,
    diskTotalBytes: 9,
    diskRoom: 'low',
    isStateSlow: true,
    syncMs: 0.75,
    writeMs: 12,
    readMs: 0.25,
    conditions: [],
    links: [
      { storeId: 's2', isUp: true, rttMs: 0.5, silentMs: 12, unansweredMs: 900, lastError: '' },
      { storeId: 's3', isUp: false, rttMs: 0, silentMs: 7_000, unansweredMs: 0, lastError: 'refused' },
    ],
  },
  replicas: [
    {
      gid: 1,
      incarnation: 5,
      raftId: 2,
      role: 'leader',
      term: 3,
      commitIndex: 9,
      appliedIndex: 8,
      matches: new Map([
        [1, 7],
        [2, 9],
      ]),
      serving: [
        { shard: 3, bytes: 400, rate: { work: 12.5, operations: 7, cpuMs: 0.25 } },
        { shard: 4095, bytes: 0, rate: undefined },
      ],
      frozen: [7],
      broken: '',
      stuck: 'stuck for 7 s: entry 5 is not confirmed by s2',
    },
    {
      gid: 2,
      incarnation: 6,
      raftId: 0,
      role: 'unknown',
      term: 0,
      commitIndex: 0,
      appliedIndex: 0,
      matches: new Map(),
      serving: [],
      frozen: [],
      broken: 'checksum mismatch',
      stuck: '',
    },
  ],
  stuck: [{ moveId: 9, shard: 3, source: 1, target: 2, isPastFreeze: true, stillMs: 61_000, problem: 'why' }],
};

test('a store report survives a round trip', () => {
  expect(decodeReport(encodeReport(report))).toEqual(report);
});

test('usage travels in a field of its own, which an older store neither reads nor sends', () => {
  const rejected = { notLeader: 3, overloaded: 4, expired: 5 };
  const counters = { atMs: 0.5, reads: 1, writes: 2, ...rejected, cpuMs: 6.5, memoryBytes: 2 ** 33 };
  const usage = { counters, shards: [{ shard: 4095, keys: 7, bytes: 8 }] };
  const reply = reportReply({ ...report, usage });
  const bytes = encodeReport(report);
  expect(reply.report).toEqual(bytes);
  expect(decodeReport(bytes, reply).usage).toEqual(usage);
  expect(decodeReport(bytes, reportReply(report))).not.toHaveProperty('usage');
});

test('a truncated or corrupted report throws only DecodeError', () => {
  const bytes = encodeReport(report);
  for (let at = 0; at < bytes.length; at++) {
    expect(() => decodeReport(bytes.subarray(0, at))).toThrow(DecodeError);
    const flipped = bytes.slice();
    flipped[at] = (flipped[at] as number) ^ 0xff;
    try {
      decodeReport(flipped);
    } catch (cause) {
      expect(cause).toBeInstanceOf(DecodeError);
    }
  }
});
