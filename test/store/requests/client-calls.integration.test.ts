import { ConflictError, type Db, type Tx } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Admission } from '../../../packages/store/src/admission/admission.ts';

// The public client against real stores on virtual time.

async function withClient(program: (db: Db, cluster: TestCluster) => Promise<void>) {
  using cluster = testCluster({ shards: 4 });
  await cluster.run(() => program(cluster.client(), cluster), { withinMs: 600_000 });
  cluster.check();
}

async function keysOf(records: AsyncIterable<{ key: string }>) {
  return (await Array.fromAsync(records)).map(({ key }) => key);
}

afterEach(() => vi.restoreAllMocks());

describe('expiry', () => {
  test('a TTL can be read, changed, kept and removed', () =>
    withClient(async (db, cluster) => {
      expect(await db.ttl('k')).toBeUndefined();
      expect(await db.expire('k', 1_000)).toBe(false);
      await db.put('k', 'a');
      expect(await db.ttl('k')).toBe(Number.POSITIVE_INFINITY);
      expect(await db.expire('k', 60_000)).toBe(true);
      await cluster.advance(20_000);
      // The group is idle, so its own log time has not advanced.
      expect(Math.round(Number(await db.ttl('k')) / 10_000)).toBe(4);
      await db.put('k', 'b', { keepTtl: true });
      expect(Math.round(Number(await db.ttl('k')) / 10_000)).toBe(4);
      expect(await db.persist('k')).toBe(true);
      await cluster.advance(60_000);
      expect((await db.get('k'))?.text()).toBe('b');
      await db.expire('k', 1_000);
      await cluster.advance(5_000);
      expect(await db.exists('k')).toBe(false);
    }));

  test('a transaction keeps the TTL of a key that it has read or written', () =>
    withClient(async (db, cluster) => {
      await db.put('read', 'a', { ttl: 60_000 });
      await db.put('expired', 'a', { ttl: 1_000 });
      await cluster.advance(20_000);
      const keys = ['read', 'expired', 'written'];
      const keepAll = (tx: Tx): void => {
        for (const key of keys) tx.put(key, 'b', { keepTtl: true });
      };
      await expect(db.transaction(async (tx) => keepAll(tx))).rejects.toThrow('call get() first');
      await db.transaction(async (tx) => {
        await tx.getMany(['read', 'expired']);
        tx.put('written', 'a', { ttl: 10_000 });
        keepAll(tx);
      });
      const ttls = await Promise.all(keys.map(async (key) => Math.round(Number(await db.ttl(key)) / 10_000)));
      expect(ttls).toEqual([4, Number.POSITIVE_INFINITY, 1]);
    }));

  test('a scan reports TTLs on request', () =>
    withClient(async (db) => {
      await db.put('a', '1', { ttl: 100_000 });
      await db.put('b', '2');
      const records = await Array.fromAsync(db.scan({ withTtl: true }));
      expect(records.map((record) => [record.text(), Math.round(Number(record.ttl) / 10_000)])).toEqual([
        ['1', 10],
        ['2', Number.POSITIVE_INFINITY],
      ]);
    }));
});

describe('previous values', () => {
  test('concurrent writers each see the value that they replaced', () =>
    withClient(async (db) => {
      const values = ['a', 'b', 'c', 'd', 'e', 'f'];
      const results = await Promise.all(values.map((value) => db.put('k', value, { previous: true })));
      const { previous: last } = await db.delete('k', { previous: true });
      const replaced = [...results.map(({ previous }) => previous), last].map((record) => record?.text());
      expect(replaced.sort()).toEqual([...values, undefined]);
    }));

  test('conditions still apply', () =>
    withClient(async (db) => {
      const { version } = await db.put('k', 'a');
      const failure = (options: object) =>
        db.put('k', 'b', { ...options, previous: true }).catch((error) => error);
      expect(await failure({ ifAbsent: true })).toMatchObject({ expected: 0, actual: version });
      expect(await failure({ ifValue: 'x' })).toMatchObject({ expected: 'value', actual: version });
      expect(await failure({ ifVersion: version + 1 })).toBeInstanceOf(ConflictError);
      expect((await failure({ ifVersion: version })).previous?.text()).toBe('a');
    }));
});

test('bulk calls handle more keys than the client holds at once', async () => {
  using cluster = testCluster({ shards: 4, stores: 1, groups: 1, record: false });
  const db = cluster.client();
  const keys = Array.from({ length: 70_000 }, (_, at) => `k${at}`);
  await cluster.run(async () => {
    await db.putMany(keys.slice(0, 9_000).map((key) => [key, key] as const));
    const records = await db.getMany(keys);
    expect(records.flatMap((record) => record?.text() ?? [])).toEqual(keys.slice(0, 9_000));
    expect(await db.count({ prefix: 'k' })).toBe(9_000);
    expect(await db.deleteMany(keys.slice(8_000, 10_000))).toEqual({ deleted: 1_000 });
  });
});

test('a long putMany keeps its batches large', async () => {
  using batches = vi.spyOn(Admission.prototype, 'mayPropose');
  using cluster = testCluster({ shards: 4, groups: 2, record: false });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.putMany(Array.from({ length: 30_000 }, (_, at) => [`k${at}`, ''] as const));
    expect(batches.mock.calls.length).toBeLessThan(50);
    // The leaders divide them into entries of over 100 commands.
    const { groups } = await db.admin.status();
    expect(groups.slice(1).reduce((sum, { commitIndex = 0 }) => sum + commitIndex, 0)).toBeLessThan(300);
  });
});

test('putMany takes pairs, a Map or an object, and the last value of a key wins', () =>
  withClient(async (db) => {
    await db.putMany([
      ['a', 'old'],
      ['a', '1'],
    ]);
    await db.putMany(new Map([['b', '2']]));
    await db.putMany({ c: '{"n":3}' });
    expect((await db.getMany(['a', 'b', 'c'])).map((record) => record?.json())).toEqual([1, 2, { n: 3 }]);
    await db.put('d', 'text');
    const record = await db.get('d');
    expect(() => record?.json()).toThrow('the value of "d" is not JSON');
  }));

test('a scan resumes after a key in either direction', () =>
  withClient(async (db) => {
    await db.putMany(['a', 'p1', 'p2', 'p3', 'z'].map((key) => [key, ''] as const));
    expect(await keysOf(db.keys({ prefix: 'p', after: 'p1' }))).toEqual(['p2', 'p3']);
    expect(await keysOf(db.scan({ prefix: 'p', after: 'p3', reverse: true }))).toEqual(['p2', 'p1']);
    expect(await keysOf(db.scan({ prefix: 'p', after: 'a' }))).toEqual(['p1', 'p2', 'p3']);
    expect(await keysOf(db.scan({ prefix: 'p', after: 'z' }))).toEqual([]);
  }));

test('a namespace reads and changes only its own keys', () =>
  withClient(async (db) => {
    const outside = ['app', 'app/', 'app0', 'b'];
    await db.putMany(outside.map((key) => [key, 'outside'] as const));
    const app = db.namespace('app/');
    await app.putMany({ a: '1', b: '2' });
    await app.namespace('c/').put('d', '3');
    expect((await db.get('app/c/d'))?.text()).toBe('3');
    expect(await keysOf(app.scan())).toEqual(['a', 'b', 'c/d']);
    expect(await keysOf(app.keys({ from: 'b' }))).toEqual(['b', 'c/d']);
    expect(await keysOf(app.scan({ to: 'b', reverse: true }))).toEqual(['a']);
    expect([...((await app.get('a'))?.keyBytes ?? [])]).toEqual([97]);
    await expect(app.put('a', 'x', { ifAbsent: true })).rejects.toMatchObject({ key: 'a' });
    expect(await app.deleteRange({ prefix: '' })).toEqual({ deleted: 3 });
    expect(await keysOf(db.scan())).toEqual(outside);
  }));

// biome-ignore lint/suspicious/noExplicitAny: these calls come from programs without type checking.
test.each<[(db: any) => Promise<unknown>, string]>([
  [(db) => db.deleteRange({ from: 'a', end: 'b' }), 'use "to"'],
  [(db) => db.deleteRange({ from: 'a', too: 'b' }), 'did you mean "to"'],
  [(db) => db.deleteRange({ prefix: '', limit: 1 }), 'deleteMany'],
  [(db) => db.deleteRange({ prefix: '', dryRun: true }), 'count()'],
  [(db) => db.deleteRange('k'), '{ prefix: "k" }'],
  [(db) => db.scan('user:').next(), '{ prefix: "user:" }'],
  [(db) => db.scan({ prefx: 'user:' }).next(), 'did you mean "prefix"'],
  [(db) => db.keys({ reverse: 1 }).next(), 'reverse: true'],
  [(db) => db.count({ match: 'k*' }), 'use "prefix"'],
  [(db) => db.put('k', 'x', 500), '{ ttl: 500 }'],
  [(db) => db.put('k', 'x', { ifAbsent: 1 }), 'ifAbsent: true'],
  [(db) => db.put('k', 'x', { ttl: 5, keepTtl: true }), 'not both'],
  [(db) => db.delete('k', 'other'), 'must be an object'],
  [(db) => db.expire('k', { ttl: 5 }), 'whole number'],
  [(db) => db.increment('k', { ttl: 5 }), 'increment(key, 1, options)'],
  [(db) => db.deleteMany('k'), 'an array of keys'],
  [(db) => db.putMany(['k', 'x']), 'pairs'],
  [
    (db) =>
      db.putMany([
        ['k', 'x'],
        ['', 'x'],
      ]),
    'must not be empty',
  ],
  [(db) => db.putMany({ k: 'x' }, { ifAbsent: true }), 'put()'],
  [(db) => db.admin.leave(1, { plan: 1 }), 'plan: true'],
  [(db) => db.admin.leave(1, { dryRun: true }), 'plan: true'],
  [(db) => db.admin.leave('12'), 'must be a number'],
  [(db) => db.admin.forget('s3', { plan: true }), 'no dry run'],
])('%s is rejected with a suggestion', (call, advice) =>
  withClient(async (db) => {
    const { version } = await db.put('k', 'v');
    const message = expect.stringContaining(advice);
    await expect(call(db)).rejects.toMatchObject({
      code: 'FLOTILLA_INVALID_ARGUMENT',
      retry: 'never',
      message,
    });
    expect((await db.get('k'))?.version).toBe(version);
  }),
);

test('null and 0 turn an option off, as they always have', () =>
  withClient(async (db) => {
    await db.putMany({ a: 'old', b: 'old' });
    await db.put('a', 'new', { ifAbsent: null } as never);
    expect(await keysOf(db.scan({ reverse: 0 } as never))).toEqual(['a', 'b']);
  }));
