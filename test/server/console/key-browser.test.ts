import { Prng, utf8Decode, utf8Encode, VirtualTime } from '@flotilla/base';
import { Db, type KeyInfo, type ScanRange } from '@flotilla/client';
import type { BrowsedPage } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { listKeys } from '../../../packages/server/src/console/key-listing.ts';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { ConsoleFixture } from './fixture.ts';

const hex = (text: string): string => Buffer.from(text, 'latin1').toString('hex');
const start = (): ConsoleFixture =>
  new ConsoleFixture(ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }));

afterEach(() => void vi.restoreAllMocks());

test('the pages list each key or its folder exactly once', async () => {
  const fixture = start();
  const random = new Prng(1);
  const keys = Array.from({ length: 600 }, (_, at) =>
    Array.from({ length: 1 + (at % 8) }, () => '\0/0a\xff'[random.below(5)]).join(''),
  );
  keys.push(`${'a'.repeat(1_023)}/`, 'a'.repeat(1_024));
  await fixture.cluster.drive(async (cluster) => {
    const db = await cluster.connect();
    await db.putMany(keys.map((key) => [Buffer.from(key, 'latin1'), '']));
  });
  for (const prefix of ['', '/', 'a', '\xff']) {
    for (const delimiter of ['/', '\xff', 'a/']) {
      const entries = keys
        .filter((key) => key.startsWith(prefix))
        .map((key) => {
          const at = key.indexOf(delimiter, prefix.length);
          return hex(at < 0 ? key : key.slice(0, at + delimiter.length));
        });
      const found: string[] = [];
      for (let after = ''; ; after = `&after=${found.at(-1)}`) {
        const page = (await fixture.request(
          'keys',
          `prefix=${hex(prefix)}&delimiter=${hex(delimiter)}${after}`,
        )) as BrowsedPage;
        found.push(...[...page.keys.map(({ key }) => key), ...(page.folders ?? [])].sort());
        if (!page.hasMore) break;
        expect(found.length % 50).toBe(0);
      }
      expect(found).toEqual([...new Set(entries)].sort());
    }
  }
});

test.each([
  { count: 50, scanMs: 1, expected: { folders: 50, hasMore: false, read: 2_550 } },
  { count: 51, scanMs: 1, expected: { folders: 50, hasMore: true, read: 2_601 } },
  { count: 50, scanMs: 500, expected: { folders: 4, hasMore: true, read: 204 } },
])(
  'a page of $count folders of 20,000 keys is bounded, at $scanMs ms per scan',
  async ({ count, scanMs, expected }) => {
    const time = new VirtualTime();
    let read = 0;
    async function* keys({
      prefix,
      after,
      limit = Number.POSITIVE_INFINITY,
    }: ScanRange = {}): AsyncGenerator<KeyInfo, void, undefined> {
      expect(prefix, 'the prefix, which may have a hash tag').toBeDefined();
      time.advance(scanMs);
      const keyAt = (at: number): string => `${100 + Math.floor(at / 20_000)}/${1e7 + at}`;
      let first = 0;
      while (after instanceof Uint8Array && keyAt(first) < utf8Decode(after)) first += 20_000;
      for (let at = first; at < Math.min(first + limit, count * 20_000); at++, read++)
        yield { key: keyAt(at), keyBytes: utf8Encode(keyAt(at)), version: 1, createVersion: 1 };
    }
    const { folders, hasMore } = await listKeys(
      { keys },
      { delimiter: utf8Encode('/') },
      time,
      new AbortController().signal,
    );
    expect({ folders: folders.length, hasMore, read }).toEqual(expected);
  },
);

test("a granted prefix that contains other users' locks lists its readable keys", async () => {
  const fixture = start();
  const many = (prefix: string): string[] => Array.from({ length: 40 }, (_, at) => `${prefix}${10 + at}`);
  const own = [...many('fa'), 'flotilla/lock/a/1', ...many('flotilla/lock/f'), 'flotilla/x', ...many('fz')];
  await fixture.cluster.drive(async (cluster) => {
    const root = await secure(cluster);
    await root.admin.auth.grantRole('alice', { read: ['f'] });
    await root.putMany([...own, 'flotilla/election/b/1', 'flotilla/lock/b/1', 'g'].map((key) => [key, '']));
  });
  fixture.credential = credentialOf('alice');
  const list = async (prefix: string, more = '') =>
    (await fixture.request('keys', `prefix=${hex(prefix)}${more}`)) as BrowsedPage;
  const found: string[] = [];
  for (const hasMore of [true, true, false]) {
    const page = await list('f', found.length === 0 ? '' : `&after=${found.at(-1)}`);
    expect(page.hasMore).toBe(hasMore);
    found.push(...page.keys.map(({ key }) => key));
  }
  expect(found).toEqual(own.map(hex));
  expect((await list('flotilla/', '&delimiter=2f')).folders).toEqual([hex('flotilla/lock/')]);
  for (const prefix of ['', 'flotilla/lock/b/'])
    await expect(list(prefix)).rejects.toMatchObject({ status: 403 });
});

test('previews read neither large nor cold values', async () => {
  const fixture = start();
  await fixture.cluster.drive(async (cluster) => {
    const db = await cluster.connect();
    for (const [key, size] of Object.entries({ cold: 300, empty: 0, large: 4_097, small: 4_096 }))
      await db.put(key, 'v'.repeat(size));
    await db.admin.tierInit('/cold');
    await db.admin.tierSet('cold', 0);
    await db.admin.tierRun();
    while ((await db.peek('cold'))?.value !== undefined) cluster.run(100);
    cluster.objectStore.isDown = true;
  });
  const peek = vi.spyOn(Db.prototype, 'peek');
  const { keys } = (await fixture.request('keys')) as BrowsedPage;
  expect(keys.map(({ preview }) => preview)).toEqual([
    { size: 300, isCold: true },
    { size: 0, start: '' },
    { size: 4_097 },
    { size: 4_096, start: hex('v'.repeat(128)) },
  ]);
  expect(peek.mock.calls.map(([key]) => (key as Uint8Array).toHex()).sort()).toEqual(
    ['cold', 'empty', 'small'].map(hex),
  );
});
