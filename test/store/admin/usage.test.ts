import { EMPTY_BYTES, utf8Decode, utf8Encode } from '@flotilla/base';
import type { Db, TagLoad } from '@flotilla/client';
import { keySizes, type SizeQuery } from '@flotilla/client/internal/key-sizes';
import { ReadKind } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { connector } from '../../../packages/cli/src/framework/connect.ts';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import { Surveys } from '../../../packages/store/src/admin/survey.ts';
import { credentialOf, DENIED, secure, tokenOf } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

// `flotilla du` and `flotilla top --tags`, on virtual time.

afterEach(() => vi.restoreAllMocks());

const start = (): ClusterFixture => ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS });
const sleep = ({ time }: ClusterFixture, ms: number): Promise<void> =>
  new Promise((resolve) => void time.set(ms, resolve));

async function run(cluster: ClusterFixture, ...args: string[]) {
  vi.spyOn(connector, 'open').mockResolvedValue(await cluster.connect());
  return runInProcess(args);
}

async function sizesOf({ admin }: Db, prefix: string, by: SizeQuery['by']): Promise<string[]> {
  const { rows } = await keySizes(admin.core, { prefix: utf8Encode(prefix), by, rowsMax: 10 });
  return rows.map(({ name, keys, bytes }) => `${utf8Decode(name)} ${keys} ${bytes}`);
}

/** Starts `load` once the stores sample. */
async function sampled(cluster: ClusterFixture, db: Db, load: () => Promise<unknown>): Promise<TagLoad> {
  const [found] = await Promise.all([db.admin.tagLoad(), sleep(cluster, 100).then(load)]);
  return found;
}

const ratesOf = ({ tags }: TagLoad): string[] =>
  tags.map(({ tag, reads, writes }) => `${utf8Decode(tag)} ${reads} ${writes}`);

const RECORDS = {
  'c/{acme}/record/1': 'x'.repeat(100_000),
  'c/{acme}/index/1': '',
  'c/{b:2}/record/1': 'x'.repeat(2_000),
  'c/plain': 'x',
  'd:{acme}': 'x'.repeat(10),
};

test('sizes add up by level and by tag, without expired keys', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.putMany(RECORDS);
    await db.put('c/{acme}/expired', 'x', { ttl: 1_000 });
    await sleep(cluster, 1_500);
    expect(await sizesOf(db, '', 1)).toEqual(['c/ 4 102057', 'd: 1 18']);
    expect(await sizesOf(db, 'c/', 1)).toEqual(['c/{acme}/ 2 100033', 'c/{b:2}/ 1 2016', 'c/ 1 8']);
    expect(await sizesOf(db, 'c/{acme}/', 5)).toEqual(['c/{acme}/record/ 1 100017', 'c/{acme}/index/ 1 16']);
    expect(await sizesOf(db, '', 'tag')).toEqual(['acme 3 100051', 'b:2 1 2016', ' 1 8']);
    await expect(sizesOf(db, 'x'.repeat(1_025), 1)).rejects.toThrow('1024');
  }));

test('too many names keep the total exact and bound the error, and a scan can end early', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const records = ['a', 'b'].flatMap((prefix) =>
      Array.from({ length: 600 }, (_, at): [string, string] => [
        `${prefix}/{${1_000 + at}}`,
        prefix === 'b' && at === 7 ? 'x'.repeat(9_000) : '',
      ]),
    );
    await db.putMany(records);
    const query = { prefix: EMPTY_BYTES, by: 'tag', rowsMax: 1 } as const;
    const exact = await keySizes(db.admin.core, { ...query, namesMax: 600 });
    expect(exact).toMatchObject({ rows: [{ bytes: 9_016 }], rest: { keys: 1_198 }, errorBytes: 0 });
    const { rows, total, errorBytes } = await keySizes(db.admin.core, { ...query, namesMax: 4 });
    expect([total, rows[0]?.bytes, errorBytes >= 8]).toEqual([exact.total, 9_008, true]);
    const partial = await keySizes(db.admin.core, { ...query, proceeds: () => false });
    expect(partial).toMatchObject({ isPartial: true, total: { keys: 1_024 } });
  }));

test('du prints the largest rows, and counts each record once and its replicas apart', () =>
  start().drive(async (cluster) => {
    await (await cluster.connect()).putMany(RECORDS);
    await sleep(cluster, 500);
    const { out } = await run(cluster, 'du', '--tags', '--limit', '1');
    expect(
      out
        .split('\n')
        .slice(0, 4)
        .map((line) => line.trim().split(/ {2,}/)),
    ).toEqual([
      ['SIZE', 'KEYS', 'TAG'],
      ['98 KiB', '3', '{acme}'],
      ['2.0 KiB', '2', '(others)'],
      ['100 KiB', '5', '(total)'],
    ]);
    expect(JSON.parse((await run(cluster, 'du', 'd', '--json')).out)).toMatchObject({
      rows: [{ prefix: 'd:', keys: 1, bytes: 18 }],
      disk: { parts: { records: 102_075, replicas: 2 * 102_075 }, missingStores: [] },
    });
    expect(await run(cluster, 'du', '--tags', '--depth', '2')).toMatchObject({ code: 1, out: '' });
  }));

test('the load of a tag includes all prefixes, transactions and its own scans', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.putMany(RECORDS);
    const load = await sampled(cluster, db, async () => {
      await db.put('a/{acme}/1', 'x');
      await db.atomic({
        writes: ['b/{acme}/1', 'b/{acme}/2'].map((key) => ({ type: 'put', key, value: '' })),
      });
      await db.scan({ prefix: 'c/{acme}/' }).toArray();
      await db.get('c/{other}');
    });
    expect(ratesOf(load)).toEqual(['acme 1 3', 'other 1 0']);
    expect(load.tags[0]?.writeMs).toBeGreaterThan(0);
    expect(load.tags[1]?.writeMs).toBeUndefined();
    const across = await sampled(cluster, db, () => db.scan({ from: 'c/{acme}/' }).toArray());
    expect(across.tags.map(({ tag }) => tag.length)).toEqual([0]);
    expect((await run(cluster, 'top', '--tags')).out).toBe('no requests for keys that you may read\n');
  }));

test('a sample of large batches estimates the rates', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const keys = Array.from({ length: 64 }, (_, at) => `{${at % 4 === 0 ? 'light' : 'heavy'}}/${at}`);
    const { tags } = await sampled(cluster, db, async () => {
      for (let round = 0; round < 150; round++) await Promise.all(keys.map((key) => db.get(key)));
    });
    expect(tags.map(({ tag }) => utf8Decode(tag))).toEqual(['heavy', 'light']);
    for (const [at, reads] of [7_200, 2_400].entries())
      expect(Math.abs((tags[at]?.reads ?? 0) / reads - 1)).toBeLessThan(0.25);
  }));

test('a write that still waits counts with its wait, and a silent store is named', () =>
  start().drive(async (cluster) => {
    const { id } = cluster.leader(1);
    const db = await cluster.connect(undefined, id);
    const shard = cluster.config.shards.findIndex(({ owner }) => owner === 1);
    const key = `{${cluster.keys(shard, 1)[0]}}`;
    await db.put(key, '');
    const { tags, missingStores } = await sampled(cluster, db, async () => {
      cluster.block(new RegExp(`^${id}`), /^s\d/);
      db.put(key, '').catch(() => {});
    });
    expect(tags[0]?.writeMs).toBeGreaterThan(500);
    expect(missingStores).toHaveLength(cluster.stores.length - 1);
  }));

test('sizes and tags show only keys that the user may read', () =>
  start().drive(async (cluster) => {
    const root = await secure(cluster);
    await root.admin.auth.addUser('carol', { roles: ['monitor', 'alice'], tokens: [tokenOf('carol')] });
    const write = () => root.putMany({ 'a/{both}': '', 'b/{both}': '', 'b/{secret}': '' });
    expect(ratesOf(await sampled(cluster, root, write))).toEqual(['both 0 2', 'secret 0 1']);
    for (const { id } of cluster.stores) {
      const carol = await cluster.connect(credentialOf('carol'), id);
      expect(ratesOf(await sampled(cluster, carol, write))).toEqual(['both 0 1']);
    }
    const alice = await cluster.connect(credentialOf('alice'));
    expect(await sizesOf(alice, 'a/', 'tag')).toEqual(['both 1 8']);
    for (const prefix of ['', 'b/'])
      await expect(sizesOf(alice, prefix, 'tag')).rejects.toMatchObject(DENIED);
    await expect(alice.admin.tagLoad()).rejects.toMatchObject(DENIED);
    await expect(alice.admin.diskUse()).rejects.toMatchObject(DENIED);
  }));

test('stores of 0.8.0 are named in a partial result', () => {
  const { define } = Surveys.prototype;
  const upgraded = new Set<Surveys>();
  // Only the first store knows the surveys by their names.
  vi.spyOn(Surveys.prototype, 'define').mockImplementation(function (this: Surveys, name, ...rest) {
    if (upgraded.size === 0) upgraded.add(this);
    const isNew = ['tags-begin', 'tags', 'disk-use'].includes(name);
    return define.call(this, isNew && !upgraded.has(this) ? `not-${name}` : name, ...rest);
  });
  return new ClusterFixture({ shardCount: 4 }).bootstrap().drive(async (cluster) => {
    const db = await cluster.connect();
    for (const result of [await db.admin.tagLoad(), await db.admin.diskUse()])
      expect(result.missingStores).toEqual(['s2', 's3']);
  });
});

test('a store that does not know scans of sizes gives a clear error', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const { scanSizes } = ReadKind;
    // The client reads the kind once, before any store does.
    using _ = vi.spyOn(ReadKind, 'scanSizes', 'get').mockReturnValueOnce(15 as typeof scanSizes);
    await expect(sizesOf(db, '{a}', 1)).rejects.toMatchObject({ code: 'FLOTILLA_UNSUPPORTED' });
  }));
