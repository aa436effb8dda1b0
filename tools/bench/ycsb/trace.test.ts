import { expect, test } from 'vitest';
import { fnvHash } from './distributions.ts';
import { keyAfter, pack, type Request, recordKey, requestAt, traceOf } from './trace.ts';

const RECORDS = 1_000;
const LENGTH = 20_000;

const shareOf = (requests: readonly Request[], matches: (request: Request) => boolean): number =>
  requests.filter(matches).length / requests.length;

test.each([
  ['a', { read: 0.5, update: 0.5 }],
  ['b', { read: 0.95, update: 0.05 }],
  ['c', { read: 1 }],
  ['d', { readLatest: 0.95, insert: 0.05 }],
  ['e', { scan: 0.95, insert: 0.05 }],
  ['f', { read: 0.5, readModifyWrite: 0.5 }],
  ['put', { put: 1 }],
  ['get', { get: 1 }],
] as const)('workload %s has the mix %j, on loaded records', (letter, mix) => {
  const requests = traceOf(letter, RECORDS, LENGTH, 1);
  for (const [name, share] of Object.entries(mix))
    expect(Math.abs(shareOf(requests, ({ kind }) => kind === name) - share)).toBeLessThan(0.01);
  expect(shareOf(requests, ({ kind, record }) => kind in mix && record >= 0 && record < RECORDS)).toBe(1);
});

test('a packed trace has the same requests, and repeats', () => {
  const requests = traceOf('e', RECORDS, 100, 1);
  const packed = pack(requests);
  expect(Array.from({ length: 200 }, (_, at) => requestAt(packed, at))).toMatchObject([
    ...requests,
    ...requests,
  ]);
});

test('the seed determines the trace', () => {
  expect(traceOf('a', RECORDS, 50, 1)).toEqual(traceOf('a', RECORDS, 50, 1));
  expect(traceOf('a', RECORDS, 50, 1)).not.toEqual(traceOf('a', RECORDS, 50, 2));
});

test("the hash gives the numbers in YCSB's first two keys", () => {
  expect([0, 1].map(fnvHash)).toEqual([6284781860667377211n, 8517097267634966620n]);
});

test('the most popular records are the hashes of the first ranks', () => {
  const requests = traceOf('c', RECORDS, LENGTH, 1);
  expect(shareOf(requests, ({ record }) => record === 211)).toBeCloseTo(0.038, 2);
  expect(shareOf(requests, ({ record }) => record === 620)).toBeCloseTo(0.019, 2);
  expect(new Set(requests.map(({ record }) => record)).size).toBe(RECORDS);
});

test("the ages of recent reads follow Zipf's law", () => {
  const reads = traceOf('d', RECORDS, 10 * LENGTH, 1).filter(({ kind }) => kind === 'readLatest');
  const weightOf = (length: number): number =>
    Array.from({ length }, (_, at) => (at + 1) ** -0.99).reduce((sum, each) => sum + each);
  // The approximation itself is 4% too high for the newest ten.
  for (const newest of [1, 2, 10, 100, 500]) {
    const expected = weightOf(newest) / weightOf(RECORDS);
    expect(Math.abs(shareOf(reads, ({ record }) => record < newest) / expected - 1)).toBeLessThan(0.05);
  }
});

test('scan lengths are uniform from 1 to 100', () => {
  const scans = traceOf('e', 20_000, LENGTH, 1).filter(({ kind }) => kind === 'scan');
  expect(new Set(scans.map(({ limit }) => limit))).toEqual(
    new Set(Array.from({ length: 100 }, (_, at) => at + 1)),
  );
  for (let length = 1; length <= 100; length++)
    expect(shareOf(scans, ({ limit }) => limit === length)).toBeCloseTo(0.01, 2);
});

test('the range of a scan holds exactly its records, also at the end of the keys', () => {
  const keys = Array.from({ length: 150 }, (_, record) => recordKey(record));
  const scans = traceOf('e', keys.length, 200, 1).filter(({ kind }) => kind === 'scan');
  const counts = scans.map(
    ({ record, last = 0 }) => keys.filter((key) => key >= recordKey(record) && key < keyAfter(last)).length,
  );
  expect(counts).toEqual(scans.map(({ limit }) => limit));
});
