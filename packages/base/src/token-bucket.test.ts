import { describe, expect, test } from 'vitest';
import { TokenBucket } from './token-bucket.ts';

describe('token bucket', () => {
  test('admits chunks of any size and maintains the average rate', () => {
    const bucket = new TokenBucket(1_000, 0);
    let passed = 0;
    for (let now = 0; now <= 60_000; now += 10) {
      if (!bucket.allows(now)) continue;
      bucket.take(5_000);
      passed += 5_000;
    }
    expect(passed).toBeGreaterThanOrEqual(60_000);
    expect(passed).toBeLessThanOrEqual(60_000 + 50 + 5_000);
  });

  test('admits everything at rate 0', () => {
    const bucket = new TokenBucket(0, 0);
    bucket.take(1e12);
    expect(bucket.allows(0)).toBe(true);
  });

  test('keeps its debt when the rate changes, and pays it at the new one', () => {
    const bucket = new TokenBucket(1_000, 0);
    bucket.take(10_050);
    bucket.setRate(10_000, 0);
    expect(bucket.allows(999)).toBe(false);
    expect(bucket.allows(1_001)).toBe(true);
    bucket.setRate(0, 1_001);
    expect(bucket.allows(1_001)).toBe(true);
  });

  test('starts full when a rate is first set', () => {
    const bucket = new TokenBucket(0, 0);
    bucket.setRate(1_000, 5_000);
    expect(bucket.allows(5_000)).toBe(true);
  });

  test('repays debt over time and never exceeds its capacity', () => {
    const bucket = new TokenBucket(1_000, 0, 300);
    bucket.take(500);
    expect([0, 150, 250].map((nowMs) => bucket.debtMs(nowMs))).toEqual([200, 50, 0]);
    bucket.refund(10);
    expect(bucket.balance).toBe(60);
    bucket.refund(1_000);
    expect([bucket.balance, bucket.refill(9_000)]).toEqual([300, 300]);
  });
});
