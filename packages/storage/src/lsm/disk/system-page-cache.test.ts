import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { SystemPageCache } from './system-page-cache.ts';

afterEach(() => vi.restoreAllMocks());

/** Whether the cache is cold after two seconds in which each miss reads two pages. */
function isColdAfter({ lookupsPerMs, missesPerMs }: { lookupsPerMs: number; missesPerMs: number }) {
  let now = 0;
  const usage = process.resourceUsage();
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  vi.spyOn(process, 'resourceUsage').mockImplementation(() => ({ ...usage, fsRead: 16 * missesPerMs * now }));
  const cache = new SystemPageCache('unused');
  for (; now < 2_000; now += 10) cache.isCold(lookupsPerMs * now);
  return cache.isCold(lookupsPerMs * now);
}

test.each([
  { lookupsPerMs: 3, missesPerMs: 3, isCold: true },
  { lookupsPerMs: 20, missesPerMs: 4, isCold: true },
  { lookupsPerMs: 20, missesPerMs: 1, isCold: false },
  { lookupsPerMs: 0.1, missesPerMs: 0.1, isCold: false },
])('$missesPerMs misses in $lookupsPerMs lookups per millisecond: cold is $isCold', (load) => {
  expect(isColdAfter(load)).toBe(load.isCold);
});
