// @module-tag release
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import type { Db } from '@flotilla/client';
import { FlotillaLevel } from '@flotilla/client/level';
import { boundaryAtOrBefore } from '@flotilla/wire/internal/extent';
import { beforeEach, expect, test } from 'vitest';
import { manyKeys, useClient } from './fixture.ts';

const require = createRequire(import.meta.url);

const client = useClient();
const rangeClient = useClient('range');
let db: Db;

beforeEach(() => {
  db = client().namespace(`${randomUUID()}/`);
});

const put = (key: string, value = key) => ({ type: 'put', key, value }) as const;
const del = (key: string) => ({ type: 'del', key }) as const;

/** After each batch, splits the shard at the middle key of the database. */
class SplittingLevel extends FlotillaLevel {
  protected override async _batch(operations: Parameters<FlotillaLevel['_batch']>[0]): Promise<void> {
    await super._batch(operations);
    const keys = await rangeClient()
      .keys({ prefix: `level/${this.location}/` })
      .toArray();
    const middle = keys[keys.length >> 1];
    if (middle !== undefined) await rangeClient().admin.splitAt(boundaryAtOrBefore(middle.keyBytes));
  }
}

// The suite keeps its database in module variables, so the layouts cannot run concurrently.
test.each([
  ['in the hash layout', FlotillaLevel, () => db, 4],
  ['in the range layout', SplittingLevel, rangeClient, 100],
])('passes the test suite of abstract-level %s', async (_, Level, parent, shardsMin) => {
  const harness = require('tape').createHarness();
  const rows: { type: string; name?: string; ok?: boolean }[] = [];
  const stream = harness.createStream({ objectMode: true }).on('data', rows.push.bind(rows));
  const factory = (options: object): object => new Level(parent(), randomUUID(), options);
  require('abstract-level/test')({ test: harness, factory });
  await once(stream, 'end');
  const assertions = rows.filter(({ type }) => type === 'assert');
  expect(assertions.filter(({ ok }) => !ok)).toEqual([]);
  expect(assertions.length).toBeGreaterThan(4_000);
  expect(rows.some(({ name }) => name === 'delete key after snapshotting')).toBe(true);
  expect((await parent().admin.config()).shards.length).toBeGreaterThanOrEqual(shardsMin);
});

test('clears and iterates over only its own keys, from the empty to the highest', async () => {
  const others = { key: '', 'level/a': '', 'level/a0': '' };
  await db.putMany(others);
  const keys = ['', '00', '0000', '7b617d', 'c328', 'ff', 'ffff'];
  const levels = ['a', 'ab', 'a/b', 'a%2Fb'].map(
    (name) => new FlotillaLevel(db, name, { keyEncoding: 'hex' }),
  );
  for (const level of levels) await level.batch(keys.map((key) => put(key, level.location)));
  expect((await db.get('level/a%2Fb/{a}'))?.text()).toBe('a/b');
  for (const level of levels) {
    expect(await level.iterator().all()).toEqual(keys.map((key) => [key, level.location]));
    expect(await level.keys({ gt: '00', lte: 'ff', reverse: true }).all()).toEqual(
      keys.slice(2, -1).reverse(),
    );
    await level.clear();
  }
  expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(Object.keys(others));
});

test.each([true, false])(
  'the last write of a key in a batch counts, with atomicBatches %s',
  async (atomicBatches) => {
    const level = new FlotillaLevel(db, 'a', { atomicBatches });
    await level.put('a', 'old');
    await level.batch([put('a'), del('a'), del('b'), put('b'), put('c', 'first'), put('c', 'second')]);
    expect(await level.getMany(['a', 'b', 'c'])).toEqual([undefined, 'b', 'second']);
  },
);

test('a batch beyond the limit of a transaction writes nothing', async () => {
  const level = new FlotillaLevel(db, 'a');
  const writes = manyKeys().map((key) => put(key));
  await expect(level.batch(writes.slice(0, 10_001))).rejects.toMatchObject({
    code: 'FLOTILLA_INVALID_ARGUMENT',
  });
  expect(await db.count()).toBe(0);
  await level.batch(writes.slice(0, 10_000));
  expect(await db.count()).toBe(10_000);
});

test('without atomic batches, calls accept any number of keys', async () => {
  const level = new FlotillaLevel(db, 'a', { atomicBatches: false });
  const keys = manyKeys();
  await level.batch(keys.map((key) => put(key)));
  await level.clear({ limit: 2_001, reverse: true });
  expect((await level.values().all()).join()).toBe(keys.slice(0, -2_001).join());
  expect((await level.hasMany(keys)).indexOf(false)).toBe(keys.length - 2_001);
  await level.clear();
  expect(await db.count()).toBe(0);
});

test('a value can have 32 MiB', async () => {
  const level = new FlotillaLevel<string, Buffer>(db, 'a', { valueEncoding: 'buffer' });
  const value = randomBytes(32 * 1_048_576);
  await level.put('key', value);
  expect((await level.get('key'))?.equals(value)).toBe(true);
  await level.del('key');
  await level.close();
  expect(await db.count()).toBe(0);
});

test('a failed iterator does not report the end of its range, and a seek restarts it', async () => {
  const level = new FlotillaLevel(db, 'a');
  await level.put('a', 'value');
  await using iterator = level.keys();
  iterator.seek('x'.repeat(1_024));
  for (let call = 0; call < 2; call++) await expect(iterator.next()).rejects.toThrow('over the limit');
  iterator.seek('a');
  expect(await iterator.next()).toBe('a');
});

test('closing leaves the client open, and the longest key can bound a range', async () => {
  const level = new FlotillaLevel(client(), 'a');
  const key = 'x'.repeat(1_023 - 'level/a/'.length);
  await level.put(key, 'value');
  await level.close();
  expect(await new FlotillaLevel(client(), 'a').keys({ lte: key }).all()).toEqual([key]);
});

test('wrong arguments get advice', () => {
  expect(() => new FlotillaLevel('./data' as never, 'a')).toThrow('await connect()');
  expect(() => new FlotillaLevel(db, { valueEncoding: 'json' } as never)).toThrow('the name of a database');
});
