import { KeyvFlotilla } from '@flotilla/client/keyv';
import { FlotillaLevel } from '@flotilla/client/level';
import Keyv from 'keyv';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { removeDirectories } from '../support/process/resources.ts';
import {
  ADAPTERS_SINCE,
  type AdapterData,
  KEYV_ENTRIES,
  LARGE_KEYV_ENTRIES,
  LARGE_VALUE,
  LEVEL_ENTRIES,
  NAMES,
  openCaches,
  PARTS_NAMESPACE,
  PARTS_SINCE,
} from './fixture/adapters.ts';
import { type OpenedCluster, openCluster } from './fixture/opened-cluster.ts';
import { setClock } from './fixture/stores.ts';
import { readExpected, unpacked } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

function open(release: string): Promise<OpenedCluster> {
  setClock(readExpected<AdapterData>(release, 'adapters').killedAtMs + 10_000);
  return openCluster(unpacked(release, 'adapters'));
}

describe.each(testedReleases(ADAPTERS_SINCE))('the entries that the adapters of %s stored', (release) => {
  test('Keyv reads, lists, replaces and clears them', async () => {
    await using cluster = await open(release);
    for (const cache of openCaches(() => new KeyvFlotilla(cluster.db))) {
      for (const [key, value] of Object.entries(KEYV_ENTRIES)) expect(await cache.get(key)).toEqual(value);
      await cache.set('empty', 'replaced');
      const entries = await Array.fromAsync(cache.iterator());
      expect(entries).toHaveLength(Object.keys(KEYV_ENTRIES).length);
      expect(Object.fromEntries(entries)).toEqual({ ...KEYV_ENTRIES, empty: 'replaced' });
      await cache.clear();
    }
    expect(await cluster.db.keys({ prefix: 'keyv/' }).toArray()).toEqual([]);
  });

  test('Level reads, lists, replaces and clears them', async () => {
    await using cluster = await open(release);
    const keys = LEVEL_ENTRIES.map(([key]) => key);
    for (const name of NAMES) {
      await using level = new FlotillaLevel<Buffer, Buffer>(cluster.db, name, {
        keyEncoding: 'buffer',
        valueEncoding: 'buffer',
      });
      expect(await level.iterator().all()).toEqual(LEVEL_ENTRIES);
      expect(await level.getMany(keys)).toEqual(LEVEL_ENTRIES.map(([, value]) => value));
      await level.batch(keys.map((key) => ({ type: 'put', key, value: key })));
      expect(await level.values({ reverse: true }).all()).toEqual(keys.toReversed());
      await level.clear();
    }
    expect(await cluster.db.keys({ prefix: 'level/' }).toArray()).toEqual([]);
  });
});

test.each(testedReleases(PARTS_SINCE))(
  'the adapters read, list, replace and clear the values that %s stored in parts',
  async (release) => {
    await using cluster = await open(release);
    const db = cluster.db.namespace(PARTS_NAMESPACE);
    const cache = new Keyv(new KeyvFlotilla(db));
    for (const [key, value] of Object.entries(LARGE_KEYV_ENTRIES)) expect(await cache.get(key)).toBe(value);
    expect(Object.fromEntries(await Array.fromAsync(cache.iterator()))).toEqual(LARGE_KEYV_ENTRIES);
    await cache.set('large', 'replaced');
    expect(await cache.get('large')).toBe('replaced');
    await cache.clear();

    await using level = new FlotillaLevel<string, Buffer>(db, 'app', { valueEncoding: 'buffer' });
    expect((await level.get('large'))?.equals(LARGE_VALUE)).toBe(true);
    const replacement = LARGE_VALUE.subarray(1);
    await level.put('large', replacement);
    const entries = await level.iterator().all();
    expect(entries.map(([key, value]) => [key, value.equals(replacement)])).toEqual([['large', true]]);
    await level.clear();
    expect(await db.keys().toArray()).toEqual([]);
  },
);
