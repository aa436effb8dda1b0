import { expect, test } from 'vitest';
import { entryOf } from '../testing/cluster.ts';
import { countWithin, entriesBytes, entryBytes, payloadBytes } from './storage.ts';

const entries = [entryOf(1, 1, 'abc'), entryOf(2, 1), entryOf(3, 1, 'defgh')];

test('payloadBytes counts only entry data', () => {
  expect(payloadBytes(entries)).toBe(8);
  expect(payloadBytes([])).toBe(0);
});

test('entryBytes includes the entry header', () => {
  expect(entries.map(entryBytes)).toEqual([19, 16, 21]);
  expect(entriesBytes(entries)).toBe(56);
  expect(entriesBytes([])).toBe(0);
});

test('countWithin counts the entries within the limit, but at least one', () => {
  const within = (bytesMax: number, begin = 0, end = 3): number => countWithin(entries, begin, end, bytesMax);
  expect([0, 34, 35, 55, 56].map((bytesMax) => within(bytesMax))).toEqual([1, 1, 2, 2, 3]);
  expect(within(36, 1)).toBe(1);
  expect(within(37, 1)).toBe(2);
  expect(within(100, 2, 2)).toBe(0);
});
