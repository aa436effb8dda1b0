import { Prng, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { recordCacheLimits } from '../limits.ts';
import { PackedKey } from './packed-key.ts';
import { RecordCache } from './record-cache.ts';

const { valueBytesMax } = recordCacheLimits;
const BYTES_MAX = 1024 * 1024;
const VALUE = new Uint8Array(100);
const packed = new PackedKey();
const bytesOf = (number: number) => Uint8Array.of(number >> 16, number >> 8, number);
const key = (number: number): PackedKey => packed.set(bytesOf(number));

/** Looks up consecutive keys as the store does, and returns the number of hits. */
function lookUp(cache: RecordCache, first: number, count: number, value: Uint8Array = VALUE): number {
  let hits = 0;
  for (let number = first; number < first + count; number++) {
    if (cache.get(key(number)) === 'miss') cache.offer(bytesOf(number), packed, value);
    else hits++;
  }
  return hits;
}

test('a key is cached at its second miss, and writes update it but add none', () => {
  const cache = new RecordCache(BYTES_MAX);
  cache.written(key(1), VALUE);
  lookUp(cache, 1, 1);
  expect(cache.bytes).toBe(0);
  lookUp(cache, 1, 1);
  for (const value of [
    Uint8Array.of(2),
    new Uint8Array(valueBytesMax).fill(3),
    new Uint8Array(),
    undefined,
  ]) {
    cache.written(key(1), value);
    expect(cache.get(key(1))).toEqual(value);
  }
  cache.written(key(1), new Uint8Array(valueBytesMax + 1));
  expect(cache.get(key(1))).toBe('miss');
});

test('an import of fifty times the capacity does not displace the working set', () => {
  const cache = new RecordCache(BYTES_MAX);
  for (let pass = 0; pass < 2; pass++) lookUp(cache, 0, 500);
  lookUp(cache, 1_000, 200_000);
  expect(lookUp(cache, 0, 500)).toBe(500);
});

test('memory follows the working set, and is freed when reads end', () => {
  const time = new VirtualTime();
  const cache = new RecordCache(64 * BYTES_MAX);
  cache.ageWith({ timers: time, intervalMs: 1_000 });
  for (let round = 1; round <= 100; round++) {
    // Like a key with a TTL, each of these is looked up twice.
    for (let pass = 0; pass < 2; pass++) lookUp(cache, 100 * round, 100);
    expect(lookUp(cache, 0, 100)).toBe(round > 2 ? 100 : 0);
    expect(cache.bytes).toBeLessThan(1_000 * VALUE.length);
    time.advance(500);
  }
  time.advance(2_000);
  expect([cache.bytes, time.waiting]).toEqual([0, 0]);
});

test('values of any size, and absent keys, are never stale and stay within the limit', () => {
  const random = new Prng(1);
  const bytesMax = 16 * valueBytesMax;
  const cache = new RecordCache(bytesMax);
  const model = new Map<number, Uint8Array | undefined>();
  let hits = 0;
  for (let step = 0; step < 20_000; step++) {
    const number = random.below(150);
    if (random.chance(0.3)) {
      const length = [undefined, 1, 1, 100, 100, valueBytesMax, valueBytesMax + 1][random.below(7)];
      model.set(number, length === undefined ? undefined : new Uint8Array(length).fill(step));
      cache.written(key(number), model.get(number));
      continue;
    }
    const [found, wanted] = [cache.get(key(number)), model.get(number)];
    if (found === 'miss') cache.offer(bytesOf(number), packed, wanted);
    else {
      hits++;
      expect([found?.length, found?.[0]]).toEqual([wanted?.length, wanted?.[0]]);
      expect(cache.bytes).toBeLessThan(bytesMax + 3 * valueBytesMax);
    }
  }
  expect(hits).toBeGreaterThan(1_000);
});
