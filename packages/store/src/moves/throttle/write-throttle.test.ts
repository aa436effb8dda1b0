import { describe, expect, test } from 'vitest';
import { WriteThrottle } from './write-throttle.ts';

describe('the throttle', () => {
  test('does not check batches while no shard is throttled', () => {
    expect(new WriteThrottle(() => 0).admitsFor(1)).toBeUndefined();
  });

  test('limits only the requested shard in the requested group', () => {
    let now = 0;
    const throttle = new WriteThrottle(() => now);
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

  test('expires a limit five seconds after the last request', () => {
    let now = 0;
    const throttle = new WriteThrottle(() => now);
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

  test('bounds the number of throttled shards', () => {
    const throttle = new WriteThrottle(() => 0);
    for (let shard = 0; shard < 1_024; shard++) expect(throttle.request(1, shard, 5)).toBe(true);
    expect(throttle.request(1, 1_024, 5)).toBe(false);
    expect(throttle.request(1, 0, 5)).toBe(true);
  });
});

test.each([
  [2_000_000, 4_000],
  [100_000, 10_000],
])('a large write under a tiny limit that started at %i blocks other writes for %i ms', (firstRate, ms) => {
  let now = 0;
  const throttle = new WriteThrottle(() => now);
  throttle.request(1, 7, firstRate);
  const admitted = [0, ms - 100, ms].map((atMs) => {
    now = atMs;
    throttle.request(1, 7, 1_000);
    return throttle.admitsFor(1)?.(7, 1_000_000);
  });
  expect(admitted).toEqual([true, false, true]);
});
