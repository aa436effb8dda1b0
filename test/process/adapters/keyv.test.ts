// @module-tag release
import { randomUUID } from 'node:crypto';
import type { Db } from '@flotilla/client';
import { KeyvFlotilla } from '@flotilla/client/keyv';
import Keyv6 from 'keyv';
import { beforeEach, describe, expect, test } from 'vitest';
import { Keyv5 } from '../../../tools/keyv-suite/index.ts';
import { manyKeys, useClient } from './fixture.ts';

const HOUR_MS = 3_600_000;

const client = useClient();
let db: Db;

beforeEach(() => {
  db = client().namespace(`${randomUUID()}/`);
});

const versions = {
  5: (store: KeyvFlotilla, options: object) =>
    new Keyv5({ store, ...options, throwOnErrors: true }) as unknown as Keyv6,
  6: (store: KeyvFlotilla, options: object) => new Keyv6(store, options),
};

describe.each(Object.entries(versions))('Keyv %s', (version, create) => {
  const open = (options = {}): Keyv6 => create(new KeyvFlotilla(db), options);

  test('stores, finds and deletes values', async () => {
    const keyv = open();
    const value = { name: 'größe', bytes: Buffer.of(0, 255), none: null };
    const entries = [
      { key: 'a:/b', value: 1 },
      { key: 'a:/b', value },
    ];
    expect(await keyv.setMany<unknown>(entries)).toEqual([true, true]);
    expect(await keyv.getMany(['absent', 'a:/b'])).toEqual([undefined, value]);
    expect(await keyv.hasMany(['absent', 'a:/b'])).toEqual([false, true]);
    expect(await keyv.deleteMany(['absent', 'a:/b'])).toEqual([false, true]);
    expect(await keyv.delete('a:/b')).toBe(false);
  });

  test('clears and iterates over only its own namespace', async () => {
    const others = { key: '', keyv: '', 'keyv/a': '', 'keyv/a0': '' };
    await db.putMany(others);
    const namespaces = [undefined, 'a', 'ab', 'a/b', 'a%2Fb', '{a}'];
    const caches = namespaces.map((namespace) => open({ namespace, useKeyPrefix: namespace !== undefined }));
    for (const [at, keyv] of caches.entries()) await keyv.set('b/key', at);
    for (const [at, keyv] of caches.entries()) {
      expect(await Array.fromAsync(keyv.iterator())).toEqual([['b/key', at]]);
      await keyv.clear();
    }
    expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(Object.keys(others));
  });

  test.each([
    [{ namespace: 'books' }, { namespace: 'authors' }],
    [{}, { namespace: 'authors' }],
    [{ namespace: 'books' }, {}],
  ])('an adapter that %j and %j would share fails', async (first, second) => {
    const error = expect.objectContaining({ code: 'FLOTILLA_SHARED_ADAPTER' });
    const store = new KeyvFlotilla(db);
    const keyv = create(store, first);
    await keyv.set('key', 1);
    expect(() => create(store, second)).toThrow(error);
    await expect(keyv.get('key')).rejects.toThrow(error);
    await expect(keyv.set('other', 1)).rejects.toThrow(error);
    await expect(keyv.clear()).rejects.toThrow(error);
    expect(await db.count()).toBe(1);
  });

  test('one instance can change its namespace', async () => {
    const keyv = open();
    for (const namespace of ['books', 'authors']) {
      keyv.namespace = namespace;
      await keyv.set('key', namespace);
    }
    await keyv.clear();
    expect(await db.count()).toBe(1);
    expect(await open({ namespace: 'books' }).get('key')).toBe('books');
  });

  test.each([
    [HOUR_MS, 1],
    [2 * HOUR_MS + 0.5, 2],
    [undefined, Number.POSITIVE_INFINITY],
    [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
  ])('has the cluster enforce the TTL %s', async (ttl, hours) => {
    const keyv = open();
    await keyv.set('one', 'old', 9 * HOUR_MS);
    await keyv.set('one', 'new', ttl);
    await keyv.setMany([{ key: 'many', value: 1, ...(ttl !== undefined && { ttl }) }]);
    const keys = await db.keys({ withTtl: true }).toArray();
    expect(keys.map((key) => Math.round((key.ttl ?? 0) / HOUR_MS))).toEqual([hours, hours]);
  });

  test('follows the meaning that this version gives a TTL of 0', async () => {
    const keyv = open();
    await keyv.set('one', 'old', 9 * HOUR_MS);
    await keyv.set('one', 'new', 0);
    await keyv.setMany([{ key: 'many', value: 1, ttl: 0 }]);
    const ttls = (await db.keys({ withTtl: true }).toArray()).map(({ ttl }) => ttl);
    // From 6.3, Keyv deletes the key instead of storing it without expiry.
    expect(ttls).toEqual(version === '5' ? [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] : []);
  });

  test('reports the errors of the client', async () => {
    const keyv = create(new KeyvFlotilla(db), { namespace: 'x'.repeat(1_024) });
    await expect(keyv.set('key', 1)).rejects.toMatchObject({
      code: 'FLOTILLA_INVALID_ARGUMENT',
    });
  });

  test('leaves the client open', async () => {
    await create(new KeyvFlotilla(client()), {}).disconnect();
    expect(await db.count()).toBe(0);
  });
});

test('the layout of the keys is stable', async () => {
  for (const create of Object.values(versions))
    await create(new KeyvFlotilla(db), { namespace: 'a/b' }).set('key', 1);
  expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual([
    'keyv/a%2Fb/a/b:key',
    'keyv/a%2Fb/key',
  ]);
});

test('the longest TTL keeps an entry, and a negative one deletes it', async () => {
  const store = new KeyvFlotilla(db);
  await store.set('key', 'old', Number.MAX_SAFE_INTEGER);
  expect(await store.get('key')).toBe('old');
  await store.set('key', 'new', -1);
  expect(await db.count()).toBe(0);
});

test('calls accept any number of keys', async () => {
  const keyv = new Keyv6({ store: new KeyvFlotilla(db) });
  const keys = manyKeys();
  await keyv.setMany(keys.map((key) => ({ key, value: key })));
  expect((await keyv.getMany(keys)).join()).toBe(keys.join());
  expect(await keyv.deleteMany(keys.slice(0, 201))).toEqual(Array(201).fill(true));
  await keyv.clear();
  expect(await db.count()).toBe(0);
});

test('wrong arguments get advice', async () => {
  expect(() => new KeyvFlotilla('127.0.0.1:7401' as never)).toThrow('await connect()');
  await expect(new KeyvFlotilla(Promise.resolve({} as Db)).get('key')).rejects.toThrow('must be a client');
  const keyv = new Keyv6({ store: new KeyvFlotilla(db), serialization: false });
  await expect(keyv.set('key', 1)).rejects.toThrow('a serializer that returns a string');
});
