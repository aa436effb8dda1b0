import { expect, test } from 'vitest';
import { recordCacheLimits } from '../limits.ts';
import { BYTES_PER_KEY } from '../memory-budget.ts';
import { PackedKey } from './packed-key.ts';
import { RecordCache } from './record-cache.ts';

const { bytesMax, valueBytesMax } = recordCacheLimits;
const keysMax = bytesMax / BYTES_PER_KEY;
const packed = new PackedKey();
const key = (number: number): PackedKey => packed.set(Uint8Array.of(number >> 16, number >> 8, number));

test('writes update a cached key but do not add one', () => {
  const cache = new RecordCache();
  cache.written(key(1), Uint8Array.of(1));
  expect(cache.bytes).toBe(0);
  cache.offer(key(1), undefined);
  for (const value of [Uint8Array.of(2), new Uint8Array(100).fill(3), new Uint8Array(), undefined]) {
    cache.written(key(1), value);
    expect(cache.get(key(1))).toEqual(value);
  }
  cache.offer(key(1), Uint8Array.of(4));
  expect(cache.get(key(1))).toEqual(Uint8Array.of(4));
});

test('an oversized value is not cached and invalidates the previous one', () => {
  const cache = new RecordCache();
  cache.offer(key(1), new Uint8Array(valueBytesMax + 1));
  expect(cache.get(key(1))).toBe('miss');
  cache.offer(key(1), new Uint8Array(valueBytesMax));
  expect(cache.get(key(1))).toHaveLength(valueBytesMax);
  cache.written(key(1), new Uint8Array(valueBytesMax + 1));
  expect(cache.get(key(1))).toBe('miss');
});

test('a full cache is cleared after four misses per key', () => {
  const cache = new RecordCache();
  const value = Uint8Array.of(1);
  for (let at = 1; at < 5 * keysMax; at++) cache.offer(key(at), value);
  expect([cache.get(key(keysMax)), cache.get(key(keysMax + 1))]).toEqual([value, 'miss']);
  cache.offer(key(0), value);
  cache.offer(key(0), value);
  expect([cache.get(key(1)), cache.get(key(0))]).toEqual(['miss', value]);
});

test('growing values neither exceed the size limit nor leave stale values', () => {
  const cache = new RecordCache();
  const numbers = Array.from({ length: (2 * bytesMax) / valueBytesMax }, (_, at) => at);
  for (const at of numbers) cache.offer(key(at), Uint8Array.of(1));
  for (const at of numbers) cache.written(key(at), new Uint8Array(valueBytesMax));
  expect(cache.bytes).toBeLessThan(bytesMax + 3 * valueBytesMax);
  const found = numbers.map((at) => cache.get(key(at)));
  expect(new Set(found.map((value) => (value instanceof Uint8Array ? value.length : value)))).toEqual(
    new Set([valueBytesMax, 'miss']),
  );
});

test('absence is cached, and an oversized write invalidates it', () => {
  const cache = new RecordCache();
  expect(cache.get(key(1))).toBe('miss');
  cache.offer(key(1), undefined);
  expect(cache.get(key(1))).toBeUndefined();
  cache.written(key(1), new Uint8Array(valueBytesMax + 1));
  expect(cache.get(key(1))).toBe('miss');
  cache.written(key(1), undefined);
  expect(cache.get(key(1))).toBeUndefined();
});

test('a write to a full cache invalidates a cached absence', () => {
  const cache = new RecordCache();
  cache.offer(key(0), undefined);
  for (let at = 1; cache.bytes < bytesMax; at++) cache.offer(key(at), new Uint8Array(valueBytesMax));
  cache.written(key(0), Uint8Array.of(1));
  expect(cache.get(key(0))).toBe('miss');
});
