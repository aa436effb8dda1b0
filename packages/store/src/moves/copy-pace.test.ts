import { limits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { CopyPace } from './copy-pace.ts';

const PAGE = limits.importPieceBytes;

/** Bytes of pages that pass in a minute, one after the other, if each is applied after so long. */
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

describe('the pace of copies', () => {
  test('is the rate of the policy while pages are applied quickly', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    const perSecond = copiedInMinute(pace, 2) / 60;
    expect(perSecond).toBeGreaterThan(3_900_000);
    expect(perSecond).toBeLessThan(4_100_000);
  });

  test('gives way when pages take longer: they are on their way for a twentieth of the time', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    const pages = copiedInMinute(pace, 10) / PAGE;
    expect(pages).toBeGreaterThan(295);
    expect(pages).toBeLessThan(305);
  });

  test('does not hold changes back, whatever pages take', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    pace.applied(10);
    pace.take('page', PAGE, 0);
    expect(pace.allows('page', 90)).toBe(false);
    expect(pace.allows('changes', 90)).toBe(true);
  });

  test('lets four pages a second pass, however long they take', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    pace.applied(60_000);
    pace.take('page', PAGE, 0);
    expect(pace.allows('page', 250)).toBe(true);
  });

  test('wants small pages and few of them, unless it gives way to nothing', () => {
    const pace = new CopyPace(0);
    expect([pace.pageBytes, pace.piecesMax]).toEqual([PAGE, 8]);
    pace.setRate(4_000_000, 0);
    expect([pace.pageBytes, pace.piecesMax]).toEqual([PAGE / 4, 4]);
  });

  test('rests in proportion to the size of a page, also after a long time without one', () => {
    const pace = new CopyPace(0);
    pace.setRate(4_000_000, 0);
    pace.applied(50);
    pace.take('page', PAGE / 100, 60_000);
    expect(pace.restMs(60_000)).toBe(2);
  });

  test('does not exist without a rate', () => {
    const pace = new CopyPace(0);
    pace.applied(60_000);
    pace.take('page', PAGE, 0);
    expect(pace.allows('page', 0)).toBe(true);
  });
});
