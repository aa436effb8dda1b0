import { limits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { CopyPace } from './copy-pace.ts';

const PAGE = limits.importPieceBytes;

/** Returns the bytes of sequential pages copied in a minute if each takes `tookMs` to apply. */
function copiedInMinute(pace: CopyPace, tookMs: number): number {
  let copied = 0;
  for (let now = 0; now < 60_000; now++) {
    if (!pace.allows('page', now)) continue;
    pace.take('page', PAGE, now);
    now += tookMs;
    pace.applied(tookMs);
    copied += PAGE;
  }
  return copied;
}

describe('the copy rate limiter', () => {
  test('allows the policy rate while pages are applied quickly', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    const perSecond = copiedInMinute(pace, 2) / 60;
    expect(perSecond).toBeGreaterThan(3_900_000);
    expect(perSecond).toBeLessThan(4_100_000);
  });

  test('limits slow pages to 5% of the time', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    const pages = copiedInMinute(pace, 10) / PAGE;
    expect(pages).toBeGreaterThan(295);
    expect(pages).toBeLessThan(305);
  });

  test('does not delay changes because of slow pages', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    pace.applied(10);
    pace.take('page', PAGE, 0);
    expect(pace.allows('page', 90)).toBe(false);
    expect(pace.allows('changes', 90)).toBe(true);
  });

  test('allows four pages a second regardless of their latency', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    pace.applied(60_000);
    pace.take('page', PAGE, 0);
    expect(pace.allows('page', 250)).toBe(true);
  });

  test('uses smaller and fewer pages when a rate is set', () => {
    const pace = new CopyPace(0);
    expect([pace.pageBytes, pace.piecesMax]).toEqual([PAGE, 8]);
    pace.setRate(4_000_000, 0);
    expect([pace.pageBytes, pace.piecesMax]).toEqual([PAGE / 4, 4]);
  });

  test('delays in proportion to page size, even after a long idle period', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    pace.applied(50);
    pace.take('page', PAGE / 100, 60_000);
    expect(pace.restMs(60_000)).toBe(2);
  });

  test('is disabled without a rate', () => {
    const pace = new CopyPace(0);
    pace.applied(60_000);
    pace.take('page', PAGE, 0);
    expect(pace.allows('page', 0)).toBe(true);
  });
});
