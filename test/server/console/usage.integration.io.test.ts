// @module-tag release
import { expect, test } from 'vitest';
import { findChromium, launchChromium } from '../../support/process/browser.ts';
import { credentialOf, secure, tokenOf } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { ConsoleFixture } from './fixture.ts';
import { openConsole, screenshot } from './page.ts';

const executablePath = findChromium();

test.skipIf(executablePath === undefined)('the console shows the sizes of readable keys', async () => {
  const fixture = new ConsoleFixture(ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }));
  await fixture.cluster.drive(async (cluster) => {
    const root = await secure(cluster);
    await root.admin.auth.addUser('operator', { roles: ['monitor', 'alice'], tokens: [tokenOf('operator')] });
    await root.putMany({ 'a/{<u>}/1': 'x', 'b/{secret}': 'x' });
  });
  fixture.credential = credentialOf('operator');
  await using browser = await launchChromium(executablePath as string);
  const page = await browser.newPage({ reducedMotion: 'reduce' });
  const show = await openConsole(page, fixture);
  await show(fixture.nextView());
  await page.locator('#usage-link').click();
  await page.locator('#tags-note', { hasText: 'No requests for keys that you may read.' }).waitFor();
  await page.locator('#disk-rows td', { hasText: 'their further replicas' }).waitFor();
  await page.locator('#sizes-form button').click();
  await page.locator('#sizes-note', { hasText: 'Permission denied' }).waitFor();
  await page.locator('#sizes-prefix').fill('a/');
  await page.locator('#sizes-form button').click();
  await page.locator('#sizes-rows td', { hasText: 'total' }).waitFor();
  expect(await page.locator('#sizes-rows td').allTextContents()).toEqual([
    '{<u>}',
    '1',
    '10 B',
    'total',
    '1',
    '10 B',
  ]);
  for (const width of [390, 1_280]) {
    await page.setViewportSize({ width, height: 600 });
    await screenshot(page, `usage-${width}`);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
  }
});
