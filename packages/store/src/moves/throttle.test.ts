import { describe, expect, test } from 'vitest';
import { Throttle } from './throttle.ts';

describe('the throttle', () => {
  test('asks nothing of a batch while nobody is slowed down', () => {
    expect(new Throttle(() => 0).admitsFor(1)).toBeUndefined();
  });

  test('holds the writers of one shard in one group below the rate, and nobody else', () => {
    let now = 0;
    const throttle = new Throttle(() => now);
    throttle.request(1, 7, 10_000);
    let admitted = 0;
    for (; now < 4_000; now++) {
      if (throttle.admitsFor(1)?.(7, 100) === true) admitted += 100;
      expect(throttle.admitsFor(1)?.(8, 1_000_000)).toBe(true);
      expect(throttle.admitsFor(2)?.(7, 1_000_000)).toBe(true);
    }
    expect(admitted).toBeGreaterThan(35_000);
    expect(admitted).toBeLessThanOrEqual(43_000);
    expect(throttle.refused).toBe(4_000 - admitted / 100);
  });

  test('forgets a shard five seconds after the last request for it', () => {
    let now = 0;
    const throttle = new Throttle(() => now);
    throttle.request(1, 7, 1);
    throttle.admitsFor(1)?.(7, 1_000_000);
    now = 3_000;
    throttle.request(1, 7, 1);
    throttle.request(1, 8, 1);
    now = 7_999;
    expect(throttle.admitsFor(1)?.(7, 1)).toBe(false);
    throttle.request(1, 8, 1);
    now = 8_000;
    expect(throttle.admitsFor(1)?.(7, 1)).toBe(true);
    expect(throttle.admitsFor(1)).toBeDefined();
    now = 13_000;
    expect(throttle.admitsFor(1)).toBeUndefined();
  });

  test('slows down so many shards and no more', () => {
    const throttle = new Throttle(() => 0);
    for (let shard = 0; shard < 1_024; shard++) expect(throttle.request(1, shard, 5)).toBe(true);
    expect(throttle.request(1, 1_024, 5)).toBe(false);
    expect(throttle.request(1, 0, 5)).toBe(true);
  });
});

test.each([
  [2_000_000, 4_000],
  [100_000, 10_000],
])(
  'one large write under a tiny limit, which was %i at first, holds the others back for %i ms',
  (firstRate, ms) => {
    let now = 0;
    const throttle = new Throttle(() => now);
    throttle.request(1, 7, firstRate);
    const admitted = [0, ms - 100, ms].map((atMs) => {
      now = atMs;
      throttle.request(1, 7, 1_000);
      return throttle.admitsFor(1)?.(7, 1_000_000);
    });
    expect(admitted).toEqual([true, false, true]);
  },
);
