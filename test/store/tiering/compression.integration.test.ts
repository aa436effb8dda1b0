import { must, Prng, utf8Decode } from '@flotilla/base';
import { openBackup, type WatchEvent } from '@flotilla/client';
import type { TierTuning } from '@flotilla/store';
import { ZstdCompressor } from '@flotilla/transport';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import {
  COLD_BYTES,
  coldBytes,
  counter,
  expectValues,
  FIRST,
  finished,
  KEYS,
  run,
  SECOND,
  SIZE,
  start,
  storedBytes,
  valueFor,
  withColdValues,
} from './cold-cluster.ts';

describe('compression', () => {
  /** Unlike the fixture's default codec, zstd shortens the values of `KEYS`. */
  function startWithZstd(tuning: Partial<TierTuning> = {}): ClusterFixture {
    const tierTuning = { uploadLifeMs: 1_000, graceMs: 100, retentionMs: 0, cacheBytes: 0, ...tuning };
    const cluster = new ClusterFixture({ shardCount: 4, tierTuning });
    for (const store of cluster.stores) store.compressor = new ZstdCompressor();
    cluster.serving();
    return cluster;
  }
  const valueObjects = ({ objectStore }: ClusterFixture) =>
    [...objectStore.objects].filter(([name]) => name.includes('/values/'));

  test('a get makes one request, and scans, watches, backups and recalls receive the values', async () => {
    const to = memoryStore();
    let id = '';
    await withColdValues(async (db, cluster) => {
      expect(storedBytes(cluster)).toBeLessThan(COLD_BYTES / 20);
      const { requests } = cluster.objectStore;
      const before = requests.read;
      expect([(await db.get(FIRST))?.text(), requests.read - before]).toEqual([valueFor(FIRST), 1]);
      await expectValues(db);
      const watch = db.watch({ key: FIRST, previous: true });
      await watch.ready;
      await db.put(FIRST, valueFor(FIRST));
      const { previous } = (await watch[Symbol.asyncIterator]().next()).value as WatchEvent;
      expect(utf8Decode(must(previous, 'the previous value'))).toBe(valueFor(FIRST));
      ({ id } = await db.admin.backup({ to }));
      await db.append(SECOND, '');
      expect(coldBytes(await finished(cluster, db, await db.admin.tierRecall('')))).toBe(0);
      await expectValues(db);
    }, startWithZstd());
    await start().drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.restore({ from: { ...(await openBackup(to, id)), clusterId: 'lost' } });
      await expectValues(db);
    });
  });

  test('a value that gains little is stored raw beside compressed ones', () =>
    withColdValues(async (db, cluster) => {
      const random = new Prng(1);
      const value = Uint8Array.from({ length: SIZE }, (_, at) => (at < 0.9 * SIZE ? random.below(256) : 0));
      await Promise.all([db.put(FIRST, value), db.put(SECOND, valueFor(SECOND))]);
      await run(cluster, db);
      expect(valueObjects(cluster).some(([, bytes]) => Buffer.from(bytes).includes(Buffer.from(value)))).toBe(
        true,
      );
      const [first, second] = await db.getMany([FIRST, SECOND]);
      expect([first?.value, second?.text()]).toEqual([value, valueFor(SECOND)]);
    }, startWithZstd()));

  test('one request does not expand to more than a MiB', () =>
    withColdValues(async (db, cluster) => {
      const keys = cluster.keys(0, 4, 'old/large/');
      for (const key of keys) await db.put(key, new Uint8Array(600_000));
      await run(cluster, db);
      const { requests } = cluster.objectStore;
      const before = requests.read;
      expect((await db.admin.verifyCold(0)).problems).toEqual([]);
      expect(requests.read - before).toBe(1 + keys.length);
    }, startWithZstd()));

  test.each([
    ['cannot be decompressed', -9],
    ['decompresses to other bytes', 0],
  ])('a value that %s is reported as corrupt', (_, distance) =>
    withColdValues(async (db, cluster) => {
      const [name, bytes] = must(valueObjects(cluster)[0], 'an object');
      // The key is the frame's only literal, and follows its header.
      bytes[Buffer.from(bytes).indexOf(SECOND) + distance] = 0;
      await expect(db.get(SECOND)).rejects.toMatchObject({
        code: 'FLOTILLA_REFUSED',
        message: expect.stringContaining(`corrupt: object ${name}`),
      });
      const checks = await Promise.all([0, 1, 2, 3].map((shard) => db.admin.verifyCold(shard)));
      expect(checks.flatMap(({ problems }) => problems)).toMatchObject([{ object: name, kind: 'corrupt' }]);
    }, startWithZstd()),
  );

  test('a store without a compressor does not report a loss', () =>
    withColdValues(async (db, cluster) => {
      for (const store of cluster.stores) {
        store.crash();
        store.compressor = undefined;
        store.start();
      }
      await expect(db.admin.verifyCold(0)).rejects.toThrow('start the store with a compressor');
      expect(counter(cluster, 'corruptReads')).toBe(0);
    }, startWithZstd()));

  test('collection counts compressed bytes, also after a doubling', () =>
    withColdValues(async (db, cluster) => {
      const before = storedBytes(cluster);
      await db.admin.doubleShards({ from: 4 });
      await db.deleteMany(KEYS.slice(20));
      const { collection } = await run(cluster, db);
      expect(collection).toMatchObject({ objectBytes: before / 2, unreferencedBytes: 0 });
      await expectValues(db, KEYS.slice(0, 20));
    }, startWithZstd()));

  test('full objects are not rewritten, however small compression makes them', () =>
    withColdValues(
      async (db, cluster) => {
        const before = valueObjects(cluster);
        expect(before).toHaveLength(20);
        await run(cluster, db);
        expect(valueObjects(cluster)).toEqual(before);
      },
      startWithZstd({ objectBytes: 2 * SIZE }),
    ));

  test('raw values are compressed when their object is rewritten', () => {
    const compress = vi.spyOn(ZstdCompressor.prototype, 'compress').mockImplementation((bytes) => bytes);
    onTestFinished(() => compress.mockRestore());
    return withColdValues(async (db, cluster) => {
      await db.admin.tierSet('new', 0);
      await run(cluster, db);
      expect(storedBytes(cluster)).toBe(COLD_BYTES + SIZE);
      compress.mockRestore();
      await run(cluster, db);
      await expectValues(db);
      await db.deleteMany([...KEYS.slice(20), 'new']);
      await run(cluster, db);
      expect(storedBytes(cluster)).toBeLessThan(SIZE);
      await expectValues(db, KEYS.slice(0, 20));
    }, startWithZstd());
  });
});
