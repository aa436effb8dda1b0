// @module-tag release
import { expect, test } from 'vitest';
import { findChromium, launchChromium } from '../../support/process/browser.ts';
import { credentialOf, secure, tokenOf } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { ConsoleFixture } from './fixture.ts';
import { openConsole, screenshot } from './page.ts';

const executablePath = findChromium();
const HOSTILE = `<img src=x onerror=alert(1)>\u202e${'W'.repeat(90)}`;

test.skipIf(executablePath === undefined)(
  'the console lists queues, and shows their names as text',
  async () => {
    const fixture = new ConsoleFixture(ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }));
    const { cluster } = fixture;
    await using browser = await launchChromium(executablePath as string);
    const page = await browser.newPage({ reducedMotion: 'reduce' });
    const errors: Error[] = [];
    page.on('pageerror', (error) => errors.push(error));
    const show = await openConsole(page, fixture);
    await show(fixture.nextView());
    await page.locator('#queues-link').click();
    await page.locator('#queues-status', { hasText: 'No queues were found.' }).waitFor();
    await screenshot(page, 'no-queues');
    await page.locator('#overview-link').click();

    await cluster.drive(async () => {
      const root = await secure(cluster);
      await root.admin.auth.addUser('operator', {
        roles: ['monitor', 'alice'],
        tokens: [tokenOf('operator')],
      });
      await root.namespace('a/').queue('mail').add(1);
      await root.putMany(Array.from({ length: 10_001 }, (_, at) => [`a/queue/{mail}/failed/${at}`, '{}']));
      await root.namespace('a/<u>\n/').queue(HOSTILE).add(1, { delay: 3_600_000 });
      await root.namespace('b/').queue('secret').add(1, { delay: 10_000 });
    });
    cluster.run(150_000);
    fixture.credential = credentialOf('operator');
    await page.locator('#queues-link').click();
    await page.locator('#queues-notes', { hasText: 'A name is hidden' }).waitFor();
    const column = (at: number) => page.locator(`#queues td:nth-child(${at})`).allTextContents();
    expect(await column(1)).toEqual(['mail', 'hidden', HOSTILE.replace('\u202e', '\\xe2\\x80\\xae')]);
    expect(await column(2)).toEqual(['a/', '', 'a/<u>\\x0a/']);
    expect(await column(7)).toEqual(['10,000+', '0', '0']);
    expect(await page.locator('#queues-failed code').allTextContents()).toEqual([
      'flotilla queue list --state failed --namespace=a/ mail',
    ]);
    expect(await page.locator('#queues img, #queues u').count()).toBe(0);
    for (const width of [390, 1_280]) {
      await page.setViewportSize({ width, height: 600 });
      await screenshot(page, `queues-${width}`);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
    }
    expect(errors).toEqual([]);
  },
);
