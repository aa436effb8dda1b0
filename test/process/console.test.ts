import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findChromium } from './harness/browser.ts';
import { Cluster } from './harness/cluster.ts';
import { removeDirectories } from './harness/resources.ts';
import { endAll } from './harness/running.ts';

// Tests the console in a real browser against a real cluster: healthy, during moves, and with a store down.
// Set FLOTILLA_PICTURES=DIRECTORY to save screenshots of all three states for visual review.

const executablePath = findChromium();
if (executablePath === undefined) {
  process.stdout.write('skipped: the console needs Chromium on PATH or in FLOTILLA_CHROMIUM\n');
}
const LOOPBACK_ONLY = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-quic',
  '--disable-sync',
  '--no-proxy-server',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];
const TIMEOUT_MS = 60_000;

describe.skipIf(executablePath === undefined)('the console', () => {
  let cluster: Cluster;
  let browser: Browser;
  let page: Page;
  const browserMessages: string[] = [];

  beforeAll(async () => {
    cluster = await Cluster.start();
    const args = [...LOOPBACK_ONLY];
    // Chromium's sandbox does not work as root.
    if (process.getuid?.() === 0) args.push('--no-sandbox');
    browser = await chromium.launch({ executablePath: executablePath as string, args });
    page = await browser.newPage({ viewport: { width: 1_280, height: 900 } });
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on('console', (message) => browserMessages.push(message.text()));
    page.on('pageerror', (error) => browserMessages.push(error.message));
    await page.goto(`http://${cluster.endpoints[0]}/console`);
  });

  afterAll(async () => {
    await browser?.close();
    await endAll();
    removeDirectories();
  });

  async function screenshot(name: string): Promise<void> {
    const { FLOTILLA_PICTURES: directory } = process.env;
    if (directory === undefined) return;
    mkdirSync(directory, { recursive: true });
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: join(directory, `${name}-${colorScheme}.png`), fullPage: true });
    }
  }

  test('summarizes a healthy cluster and shows each shard', async () => {
    await page.locator('#state[data-health="healthy"]').waitFor();
    expect(await page.locator('#headline').textContent()).toMatch(/^Healthy: 3 stores up/);
    expect(await page.locator('.shard[data-owner="1"]').count()).toBe(32);
    expect(await page.locator('.shard[data-owner="2"]').count()).toBe(32);
    expect(await page.locator('#fleet .leader').count()).toBe(3);
    await screenshot('healthy');
  });

  test('can be used without a mouse', async () => {
    await page.keyboard.press('2');
    expect(await page.locator('.shard[data-chosen="yes"]').count()).toBe(32);
    expect(page.url()).toContain('#group=2');
    await page.keyboard.press('2');
    await page.keyboard.press('s');
    for (const key of ['ArrowRight', 'ArrowRight', 'ArrowLeft']) await page.keyboard.press(key);
    expect(await page.locator('#shard').textContent()).toMatch(/^shard 0 · group \d/);
    await page.keyboard.press('?');
    await page.locator('#keys[open]').waitFor();
    await page.keyboard.press('Escape');
    // The table is rebuilt whenever its data changes, and must preserve keyboard focus.
    const group = page.locator('#fleet button', { hasText: '1' }).first();
    await group.focus();
    await page.keyboard.press('Enter');
    await page.keyboard.press('Enter');
    expect(await page.locator('#fleet button:focus').count()).toBe(1);
  });

  test('shows moving shards and their new owners', async () => {
    const lines = Array.from({ length: 3_000 }, (_, at) =>
      JSON.stringify({ key: `k${at}`, value: 'x'.repeat(1_000) }),
    );
    expect((await cluster.run(['load', '-'], { input: lines.join('\n') })).code).toBe(0);
    // Throttle the moves so that the test can observe them.
    expect((await cluster.run(['policy', '--move-rate', '50KB'])).code).toBe(0);
    expect((await cluster.run(['join', '3', '--stores', 's1,s2,s3'])).code).toBe(0);
    await page.locator('.shard[data-moving="yes"]').first().waitFor();
    await page.locator('#moves li', { hasText: 'copying' }).first().waitFor();
    await screenshot('moving');
    expect((await cluster.run(['policy', '--move-rate', 'unlimited'])).code).toBe(0);
    await page.locator('.shard[data-owner="3"]').nth(20).waitFor();
    await page.locator('#events li', { hasText: 'moved from group' }).first().waitFor();
  });

  test('shows a store that is down and the command to restart it', async () => {
    process.kill(cluster.store('s3').pid, 'SIGKILL');
    await page.locator('#state[data-health="degraded"]').waitFor();
    const problem = page.locator('.problem', { hasText: 'Store s3' });
    expect(await problem.locator('code').textContent()).toContain('flotilla store --id s3');
    await screenshot('lost');
  });

  test('logs no browser messages or page errors', () => {
    expect(browserMessages).toEqual([]);
  });
});
