import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { CachedPage } from './cached-page.ts';

test('a page is cached for 100 ms', async () => {
  const time = new VirtualTime();
  let made = 0;
  const page = new CachedPage(async () => `page ${++made}`, time);
  const responses = await Promise.all(Array.from({ length: 2000 }, () => page.get()));
  expect(new Set(responses)).toEqual(new Set(['page 1']));
  time.advance(99);
  expect(await page.get()).toBe('page 1');
  time.advance(1);
  expect(await page.get()).toBe('page 2');
});
