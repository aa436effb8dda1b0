import { limits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { CopyRateLimiter } from './copy-rate-limiter.ts';

const PAGE = limits.importPieceBytes;

/** Returns the bytes of sequential pages copied in a minute if each takes `tookMs` to apply. */
function copiedInMinute(limiter: CopyRateLimiter, tookMs: number): number {
  let copied = 0;
  for (let now = 0; now < 60_000; now++) {
    if (!limiter.allows('page', now)) continue;
    limiter.take('page', PAGE, now);
    now += tookMs;
    limiter.applied(tookMs);
    copied += PAGE;
  }
  return copied;
}

describe('the copy rate limiter', () => {
  test('allows the policy rate while pages are applied quickly', () => {
    const limiter = new CopyRateLimiter(0);
    limiter.setRate(4_000_000, 0);
    const perSecond = copiedInMinute(limiter, 2) / 60;
    expect(perSecond).toBeGreaterThan(3_900_000);
    expect(perSecond).toBeLessThan(4_100_000);
  });

  test('limits slow pages to 5% of the time', () => {
    const limiter = new CopyRateLimiter(0);
    limiter.setRate(4_000_000, 0);
    const pages = copiedInMinute(limiter, 10) / PAGE;
    expect(pages).toBeGreaterThan(295);
    expect(pages).toBeLessThan(305);
  });

  test('does not delay changes because of slow pages', () => {
    const limiter = new CopyRateLimiter(0);
    limiter.setRate(4_000_000, 0);
    limiter.applied(10);
    limiter.take('page', PAGE, 0);
    expect(limiter.allows('page', 90)).toBe(false);
    expect(limiter.allows('changes', 90)).toBe(true);
  });

  test('allows four pages a second regardless of their latency', () => {
    const limiter = new CopyRateLimiter(0);
    limiter.setRate(4_000_000, 0);
    limiter.applied(60_000);
    limiter.take('page', PAGE, 0);
    expect(limiter.allows('page', 250)).toBe(true);
  });

  test('uses smaller and fewer pages when a rate is set', () => {
    const limiter = new CopyRateLimiter(0);
    expect([limiter.pageBytes, limiter.chunksMax]).toEqual([PAGE, 8]);
    limiter.setRate(4_000_000, 0);
    expect([limiter.pageBytes, limiter.chunksMax]).toEqual([PAGE / 4, 4]);
  });

  test('delays in proportion to page size, even after a long idle period', () => {
    const limiter = new CopyRateLimiter(0);
    limiter.setRate(4_000_000, 0);
    limiter.applied(50);
    limiter.take('page', PAGE / 100, 60_000);
    expect(limiter.pageDelayMs(60_000)).toBe(2);
  });

  test('is disabled without a rate', () => {
    const limiter = new CopyRateLimiter(0);
    limiter.applied(60_000);
    limiter.take('page', PAGE, 0);
    expect(limiter.allows('page', 0)).toBe(true);
  });
});
