import type { ClusterView } from '@flotilla/wire';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { findChromium, launchChromium } from '../../support/process/browser.ts';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { ConsoleFixture } from './fixture.ts';
import { openConsole, screenshot } from './page.ts';

// Tests the console in a real browser against clusters on virtual time.

const executablePath = findChromium();

/** Generates sixty stores. Store N leads group N, which serves N operations per second. Store 40 is down. */
function sixtyStores(view: ClusterView): ClusterView {
  const numbers = Array.from({ length: 60 }, (_, at) => at + 1);
  const stores = numbers.map((n) => ({
    ...view.status.stores[0],
    storeId: `flotilla-${n}`,
    address: `flotilla-${n}.flotilla.default.svc.cluster.local:7401`,
    zone: `eu-west-1${'abc'[n % 3]}`,
    node: `ip-10-0-${n}-100.eu-west-1.compute.internal`,
    up: n !== 40,
  }));
  const groups = numbers.map((gid) => {
    const replicas = [...stores, ...stores].slice(gid - 1, gid + 2).map(({ storeId, up }, at) => {
      const role = at === 0 ? 'leader' : 'follower';
      return { raftId: at + 1, storeId, role: up ? role : 'unknown', match: 0 };
    });
    return {
      ...view.status.groups[1],
      gid,
      leader: gid === 40 ? '' : `flotilla-${gid}`,
      operations: gid,
      replicas,
    };
  });
  const problems = [
    'group 40 has no leader',
    'store flotilla-40 hangs',
    'the disk of store flotilla-55 is slow',
  ].map((what) => ({ severity: 'warning', what, evidence: '', next: '', command: '' }));
  const status = { ...view.status, health: 'degraded', headline: 'Degraded.', stores, groups, problems };
  return { ...view, status } as ClusterView;
}

describe.skipIf(executablePath === undefined)('the console', () => {
  let browser: Browser;
  let page: Page;
  let small: ConsoleFixture;
  let show: (view: ClusterView) => Promise<void>;
  const errors: Error[] = [];
  const texts = (selector: string): Promise<string[]> => page.locator(selector).allTextContents();
  const names = (card: string): Promise<string[]> => texts(`#${card} td:first-child`);

  beforeAll(async () => {
    small = new ConsoleFixture(ClusterFixture.start({ groups: TWO_GROUPS }));
    browser = await launchChromium(executablePath as string);
    page = await browser.newPage({ reducedMotion: 'reduce' });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error));
    show = await openConsole(page, small);
  });

  afterEach(() => expect(errors).toEqual([]));
  afterAll(() => browser?.close());

  async function expectToFit(name: string): Promise<void> {
    for (const width of [390, 1_280]) {
      await page.setViewportSize({ width, height: 900 });
      await screenshot(page, `${name}-${width}`);
      const overflowing = `[...document.querySelectorAll('html, .scroll, #key-table, #moves')]
        .filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.textContent.slice(0, 80))`;
      expect(await page.evaluate(overflowing), `${width} px`).toEqual([]);
    }
  }

  test('shows three healthy stores with a badge, and no empty cards', async () => {
    await show({ ...small.nextView(), events: [] });
    expect(await texts('#health')).toEqual(['healthy']);
    expect(await page.locator('#headline').boundingBox()).toMatchObject({ height: 1 });
    expect(await names('stores')).toEqual(['s1', 's2', 's3']);
    expect(
      await texts(
        ':is(#scaling, #load, [data-chart=latency], #moves-card, #events-card, #findings, .filter):visible',
      ),
    ).toEqual([]);
    await expectToFit('three');
  });

  test('ranges are listed in key order, and their bounds stay text', async () => {
    const ranged = new ConsoleFixture(ClusterFixture.start({ groups: TWO_GROUPS, layout: 'range' }));
    await ranged.cluster.drive(async (cluster) => {
      const db = await cluster.connect();
      for (const key of [Uint8Array.of(0xff), 'k'.repeat(256), '<b>x</b>']) await db.admin.splitAt(key);
      await db.admin.spread(Uint8Array.of(0xff), { shards: 2 });
      await db.admin.move(3, 1);
      await db.put('m', 'value');
    });
    // The page keeps events and load, which other tests must not find.
    await show({ ...ranged.nextView(), events: [], loads: [] });
    expect(await texts('#ranges td:nth-child(2)')).toEqual([
      'start',
      '<b>x</b>',
      'k'.repeat(256),
      '\\xff',
      '\\xff',
    ]);
    expect(await names('ranges')).toEqual(['0', '3', '2', '1', '4']);
    expect(await texts('#shards .shard')).toEqual(await names('ranges'));
    expect(await ranged.request('keys')).toMatchObject({ keys: [{ shard: 2 }] });
    expect(await texts('#shards .shard[data-pinned]')).toEqual(['3']);
    expect(await texts('#ranges tr:has-text("pinned") td:first-child')).toEqual(['3']);
    await expectToFit('ranges');
    await show(small.nextView());
    expect(await page.locator('#ranges').isHidden()).toBe(true);
  });

  test('tells a read replica from a lagging one, and names the region of a store that is down', async () => {
    const view = small.nextView();
    const stores = view.status.stores.map((store, at) => ({
      ...store,
      region: at === 0 ? 'eu' : 'us',
      up: at > 0,
    }));
    const groups = view.status.groups.map((group) => ({
      ...group,
      commitIndex: 50_000,
      operations: 12_345,
      replicas: [{ raftId: 1, storeId: 's1', role: 'unknown', match: 1 } as const],
      learners: [
        { raftId: 3, storeId: 's3', role: 'learner', match: 40_000, behind: group.gid === 1 } as const,
      ],
    }));
    const problem = {
      severity: 'warning',
      what: 'region eu is down',
      evidence: '',
      next: '',
      command: '',
    } as const;
    await show({ ...view, status: { ...view.status, stores, groups, problems: [problem] } });
    expect(await texts('#groups td .mark.reader')).toHaveLength(2);
    expect(await texts('#groups td .mark.behind')).toHaveLength(1);
    await page.locator('#stores td a', { hasText: 's1' }).click();
    await page.locator('#store-finding', { hasText: 'Region eu is down.' }).waitFor();
    await expectToFit('store-down');
    await page.goBack();
  });

  test('says what can fail, as disks fill', async () => {
    const store = small.cluster.store('s3');
    for (const [freeBytes, text] of [
      [0, 'no store'],
      [store.freeBytes, '1 store'],
    ] as const) {
      store.freeBytes = freeBytes;
      small.cluster.run(2_000);
      await show(small.nextView());
      expect(await texts('#tolerance')).toEqual([expect.stringContaining(`Can fail now: ${text}`)]);
    }
  });

  test('shows a load that adds up to the throughput during scans, on the selected range', async () => {
    const fixture = new ConsoleFixture(ClusterFixture.start({ groups: TWO_GROUPS }));
    await fixture.cluster.drive(async (cluster) => {
      const db = await cluster.connect();
      while (fixture.views.length < 17) {
        await Array.fromAsync(db.scan({ prefix: 'k' }));
        await new Promise<void>((resolve) => cluster.time.set(500, resolve));
      }
    });
    await show({
      ...fixture.nextView(),
      loads: fixture.views.flatMap(({ loads }) => loads),
    });
    const sumOf = async (selector: string): Promise<number> =>
      (await texts(selector)).reduce((sum, text) => sum + Number.parseFloat(text), 0);
    const throughput = await sumOf('#charts [data-chart=throughput] b');
    expect(throughput).toBeGreaterThan(1);
    expect(await sumOf('#stores td.load')).toBeCloseTo(throughput, 0);

    expect(await page.locator('#span :checked').textContent()).toBe('last 5 minutes');
    await page.locator('#span').selectOption('last hour');
    // The history fills less than the last percent of the axis.
    expect(await page.locator('#charts path.series-0').first().getAttribute('d')).toMatch(/^M99\./);
  });

  test('groups stores by node, and fits users and the last restore point', async () => {
    const view = small.nextView();
    const stores = view.status.stores.map((store, at) => ({ ...store, node: `node-${at % 2}` }));
    const load = { connections: 120, operations: 45_000, bytes: 5e7, costMs: 800, refused: 12 };
    const users = ['checkout-service', 'reports'].map((user) => ({
      ...load,
      user,
      storeId: 's1',
      busiest: '192.168.100.200:54321',
    }));
    const tolerance = { stores: 2, nodes: 1, zones: 1, regions: 0 };
    await show({
      ...view,
      status: { ...view.status, stores, users, tolerance, lastRestorePointMs: view.atMs - 8_000 },
    });
    expect(await texts('#stores tbody tr > :first-child')).toEqual([
      'Node node-0',
      's1',
      's3',
      'Node node-1',
      's2',
    ]);
    expect(await texts('#tolerance, #restore-point')).toEqual([
      'Can fail now: 2 stores, 1 node or 1 zone, but no region',
      'Last restore point: 8 s ago',
    ]);
    await expectToFit('users');
  });

  test('shows the lag of a standby in place of the last backup', async () => {
    const view = small.nextView();
    const standby = { state: 'following', sourceClusterId: '0123456789abcdef', lagMs: 8_000 } as const;
    await show({ ...view, status: { ...view.status, standby } });
    expect(await texts('#backup')).toEqual(['Standby of cluster 01234567: lag 8 s']);
  });

  test('marks a running store whose voter does not report', async () => {
    const view = small.nextView();
    const groups = view.status.groups.map((group) => ({
      ...group,
      replicas: group.replicas.map((each) =>
        each.storeId === 's3' ? { ...each, role: 'unknown' as const } : each,
      ),
    }));
    await show({ ...view, status: { ...view.status, groups } });
    expect(await texts('#stores tr:has([data-state=lagging]) a')).toEqual(['s3']);
  });

  test('follows a cluster from three stores to six, and to four', async () => {
    const fixture = new ConsoleFixture(ClusterFixture.start({ count: 6, groups: TWO_GROUPS }));
    const { cluster } = fixture;
    const lines = async (): Promise<string[]> => {
      await show(fixture.nextView());
      return (await page.locator('#scaling:visible dl > div').allInnerTexts()).map((text) =>
        text.replace('\n', ': '),
      );
    };
    const change = () => ({ requestId: cluster.core.requestId(), plan: false });
    cluster.fill(Array.from({ length: 200 }, (_, at) => [`k${at}`, 'value'.repeat(200)]));
    expect(await lines()).toEqual([
      'Idle: stores s4, s5, s6 · no replicas. To use all stores, run flotilla scale',
    ]);

    cluster.policy({ moveBytesPerSecond: 10_000 });
    cluster.join([3, 's4', 's5', 's6']);
    expect(await lines()).toEqual([
      'Joining: group 3',
      expect.stringMatching(/^Moving shards: \d+ % · \d of 5 shards/),
    ]);
    expect(await texts('#groups tbody tr:first-child .replicas > *')).toEqual(['s4', 's5', 's6', 'joining']);
    cluster.settled();
    expect(await lines()).toEqual([]);

    // The slow disk keeps the replacement open.
    cluster.store('s4').diskMs = 600;
    cluster.admin('replace', { ...change(), gid: 1, from: 's3', to: 's4' });
    cluster.admin('leave', { ...change(), gids: [3] });
    cluster.admin('drain', { ...change(), store: 's6' });
    expect(await lines()).toEqual(
      expect.arrayContaining([
        'Leaving: group 3',
        expect.stringMatching(/^Group 1: moving a replica from s3 to s4/),
        'Draining: store s6 · 1 replica left',
      ]),
    );
    await expectToFit('six');

    cluster.store('s4').diskMs = 0.2;
    cluster.policy({ moveBytesPerSecond: 0 });
    await cluster.drive(
      async () => void (await (await cluster.connect()).admin.scale({ without: ['s5', 's6'] })),
    );
    expect(await lines()).toEqual(['Drained: stores s5, s6']);

    cluster.store('s2').freeBytes = 0;
    cluster.run(2_000);
    await show(fixture.nextView());
    expect(await texts('#stores tr:has([data-state=warning]) a')).toEqual(['s2']);
  });

  test('lists sixty stores with the unhealthy ones first, and sorts and filters them', async () => {
    const view = sixtyStores(small.nextView());
    await show(view);
    expect(await texts('#stores h2')).toEqual(['Stores 1 down · 1 warning · 58 up']);
    expect(await names('stores')).toEqual([40, 55, 1, 2, 3, 4, 5, 6, 7, 8].map((n) => `flotilla-${n}`));
    expect((await names('groups')).slice(0, 4)).toEqual(['40', '38', '39', '1']);
    expect(await texts('#stores tbody th')).toEqual([]);
    expect(await texts('#findings-count')).toEqual(['1 more finding']);
    await expectToFit('sixty');

    await page.locator('#stores th button', { hasText: 'Load' }).press('Enter');
    await page.locator('#stores tbody a').first().focus();
    const groups = view.status.groups.map((group) =>
      group.gid === 7 ? { ...group, operations: 99 } : group,
    );
    await show({ ...view, status: { ...view.status, groups } });
    expect((await names('stores')).slice(0, 2)).toEqual(['flotilla-7', 'flotilla-60']);
    expect(await texts(':focus')).toEqual(['flotilla-60']);

    await page.locator('#groups .table-footer button').press('Enter');
    expect(await page.locator('#groups .replicas a').count()).toBe(180);
    await page.locator('#groups .filter').fill('flotilla-1');
    expect(await names('groups')).toEqual(['1', '59', '60']);
    await page.locator('#stores .filter').fill('west-1b down');
    expect(await names('stores')).toEqual(['flotilla-40']);

    await page.locator('#store-link').press('Enter');
    await page.locator('#all-stores tbody tr').nth(59).waitFor();
    await page.locator('#all-stores tbody a').nth(1).press('Enter');
    await page.locator('#store-finding', { hasText: 'flotilla-55 is slow' }).waitFor();
    await expectToFit('one-of-sixty');
  });

  test('shows the five replica changes that have copied most', async () => {
    const view = sixtyStores(small.nextView());
    const groups = view.status.groups.map((group) => {
      const snapshot = { bytes: group.gid, totalBytes: 100 };
      return {
        ...group,
        incoming: { raftId: 4, storeId: 'b', role: 'follower', match: 0, snapshot } as const,
      };
    });
    const replicas = groups.map(({ gid }) => ({ gid, from: 'a', to: 'b', isCancelling: false }));
    await page.keyboard.press('s');
    await show({
      ...view,
      status: { ...view.status, groups },
      changes: { joining: [], leaving: [], draining: [], replicas },
    });
    const lines = await texts('#scaling dd:first-of-type');
    expect([lines[0], lines[5]]).toEqual([
      'moving a replica from a to b · 60 B of 100 B',
      '55 replica changes',
    ]);
  });

  test('shows no figures for shards without a leader', async () => {
    const view = small.nextView();
    const groups = view.status.groups.map((group) => ({ ...group, leader: '' }));
    await show({ ...view, status: { ...view.status, groups }, bytes: view.bytes.map(() => 0) });
    expect(await texts('#totals')).toEqual(['size unknown']);
    expect(await texts('.shard[data-leaderless]')).toHaveLength(view.owners.length);
    await screenshot(page, 'leaderless');
  });

  test('keeps the page and the record through a reload and Back, and reads them again on a return', async () => {
    const keys = Array.from({ length: 51 }, (_, at) => `p${100 + at}`);
    small.cluster.fill(keys.map((key) => [key, 'old']));
    const value = (hasText: string) => page.locator('#value:visible', { hasText }).waitFor();
    await page.goto('http://127.0.0.1/console#keys=p');
    await page.locator('#keys-status', { hasText: 'Page 1' }).waitFor();
    await page.locator('#next').click();
    await page.locator('#key-rows button', { hasText: 'p150' }).click();
    await value('old');
    await page.reload();
    await show(small.nextView());
    await value('old');
    await page.locator('#key-rows [aria-current]', { hasText: 'p150' }).waitFor();
    await expectToFit('record');
    await page.locator('#overview-link').click();
    small.cluster.fill([['p150', 'new']]);
    await page.goBack();
    await value('new');
    await page.locator('#key-rows .preview', { hasText: 'new' }).waitFor();
    await page.goBack();
    await page.locator('#record').waitFor({ state: 'hidden' });
    expect(await texts('#keys-status')).toEqual(['Page 2 · 1 key']);
    await page.locator('#key-path a').click();
    await page.locator('#keys-status', { hasText: 'Page 1' }).waitFor();
    await page.locator('#overview-link').click();
  });

  test("opens a restricted user's prefixes and folders, and previews values as text", async () => {
    await small.cluster.drive(async (cluster) => {
      const root = await secure(cluster);
      await root.admin.auth.addRole('more', { read: ['a/x', 'c/d'] });
      await root.admin.auth.grantUser('alice', { roles: ['monitor', 'more'] });
      const values = {
        'a/<u>/k': '<u>\n\u202e',
        'a/big': 'x'.repeat(5_000),
        'a/c:1': '€'.repeat(99),
        'a/z': '\0a',
        'b/k': '',
      };
      await root.putMany(Object.entries(values));
    });
    small.credential = credentialOf('alice');
    const listed = async (status: string): Promise<string[]> => {
      await page.locator('#keys-status').getByText(status, { exact: true }).waitFor();
      return texts('#key-rows :is(button, .preview)');
    };
    await show(small.nextView());
    await page.keyboard.press('/');
    expect(await listed('Your roles grant these prefixes.')).toEqual(['a/', 'c/d']);
    await page.locator('.folder').first().press('Enter');
    expect(await listed('1 folder, 3 keys')).toEqual([
      '<u>/',
      'big',
      'large value',
      'c:1',
      `${'€'.repeat(42)}…`,
      'z',
      '00 61',
    ]);
    await expectToFit('folders');
    await page.keyboard.press('Enter');
    expect(await listed('1 key')).toEqual(['k', '<u> \\xe2\\x80\\xae']);
    expect(await texts('#key-path a')).toEqual(['All keys', 'a/', '<u>/']);
    expect(await page.locator('u').count()).toBe(0);
    await page.goBack();
    await listed('1 folder, 3 keys');
    await page.locator('#delimiter').selectOption(':');
    expect(await listed('1 folder, 3 keys')).toContain('a/c:');
    await page.locator('#prefix').fill('b/');
    await page.keyboard.press('Enter');
    await page.locator('#keys-error', { hasText: 'permission denied' }).waitFor();

    // The link to the current folder repeats the request. An error without a body is shown too.
    await page.route('**/client/keys', (route) => route.fulfill({ status: 431, body: '' }), { times: 1 });
    await page.locator('#delimiter').selectOption('/');
    await page.locator('#keys-error', { hasText: 'status 431' }).waitFor();
    await page.locator('#key-path a').last().press('Enter');
    await page.locator('#keys-error', { hasText: 'permission denied' }).waitFor();
  });
});
