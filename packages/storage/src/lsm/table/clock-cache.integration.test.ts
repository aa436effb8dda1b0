import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { ClockCache } from './clock-cache.ts';

test('an entry that is used outlives those that are not', () => {
  const cache = new ClockCache(3);
  const evicted: number[] = [];
  const entries = [0, 1, 2, 3, 4].map((at) => ({ cost: 1, isUsed: at === 0, evict: () => evicted.push(at) }));
  for (const entry of entries) cache.add(entry);
  expect([evicted, cache.cost]).toEqual([[1, 2], 3]);
  cache.limit(1);
  expect([evicted.length, cache.cost]).toEqual([4, 1]);
});

test.each([0, 2_000])(
  'removed entries are freed, also after %i additions have filled the cache',
  async (filling) => {
    setFlagsFromString('--expose-gc');
    const cache = new ClockCache(1_000);
    const cycle = (count: number) => {
      const entries = Array.from({ length: count }, () => ({ cost: 1, isUsed: false, evict: () => {} }));
      for (const entry of entries) cache.add(entry);
      for (const entry of entries) cache.remove(entry);
      return entries.map((entry) => new WeakRef(entry));
    };
    cycle(filling);
    const references = Array.from({ length: 10 }, () => cycle(100)).flat();
    await new Promise(setImmediate);
    runInNewContext('gc')();
    // V8 may keep the last one in a register.
    expect(references.filter((reference) => reference.deref() !== undefined).length).toBeLessThan(10);
    expect(cache.cost).toBe(0);
  },
);
