import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterView } from '@flotilla/wire';
import type { Page, WebSocketRoute } from 'playwright-core';
import { consolePages } from '../../../packages/console/src/index.ts';
import type { ConsoleFixture } from './fixture.ts';

/** Opens the console, and answers its requests without a network. Returns a function that shows a view. */
export async function openConsole(
  page: Page,
  fixture: ConsoleFixture,
): Promise<(view: ClusterView) => Promise<void>> {
  const pages = consolePages();
  await page.route('**/*', async (route) => {
    const { pathname } = new URL(route.request().url());
    const file = pages.get(pathname);
    if (file !== undefined) return route.fulfill({ ...file, body: Buffer.from(file.body) });
    if (!pathname.startsWith('/client/')) return route.fulfill({ json: [] });
    return fixture
      .request(pathname.slice('/client/'.length), route.request().headers()['flotilla-query'])
      .then(
        (json) => route.fulfill({ json }),
        ({ status, message }) => route.fulfill({ status, body: message }),
      );
  });
  let socket = Promise.withResolvers<WebSocketRoute>();
  await page.routeWebSocket('**/console/live', (route) => socket.resolve(route));
  page.on('request', (request) => {
    if (request.isNavigationRequest()) socket = Promise.withResolvers();
  });
  // Views arrive only on request, so the page's timeouts for a silent store must not expire.
  await page.addInitScript(
    '{ const set = setTimeout; setTimeout = (run, ms, ...rest) => (ms >= 5000 ? 0 : set(run, ms, ...rest)); }',
  );
  await page.goto('http://127.0.0.1/console');
  let count = 0;
  return async (view) => {
    const clusterId = `${++count}`.padStart(8, '0');
    (await socket.promise).send(
      Buffer.from(JSON.stringify({ ...view, status: { ...view.status, clusterId } })),
    );
    await page.locator('#cluster', { hasText: clusterId }).waitFor();
  };
}

/** Saves screenshots for visual review, if FLOTILLA_PICTURES names a directory. */
export async function screenshot(page: Page, name: string): Promise<void> {
  const { FLOTILLA_PICTURES: directory } = process.env;
  if (directory === undefined) return;
  mkdirSync(directory, { recursive: true });
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(directory, `${name}-${colorScheme}.png`), fullPage: true });
  }
}
