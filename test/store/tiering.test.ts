import { must, Prng, utf8Decode } from '@flotilla/base';
import { type Db, openBackup, type TierStatus, type WatchEvent } from '@flotilla/client';
import { MemoryObjectStore } from '@flotilla/ports/testing';
import type { StoreStats, TierTuning } from '@flotilla/store';
import { PlainControlCodec, ZstdCompressor } from '@flotilla/transport';
import { encodeTierStatus, limits, readTierStatus, recoveredClusterId } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { ClusterFixture, TWO_GROUPS } from './fixture/cluster.ts';
import { recover } from './fixture/recovery.ts';
import { memoryStore } from './memory-backup-store.ts';

const SIZE = 1_000;
const KEYS = Array.from({ length: 40 }, (_, at) => `old/${String(at).padStart(2, '0')}`);
const [FIRST = '', SECOND = ''] = KEYS;
const COLD_BYTES = KEYS.length * SIZE;
const valueFor = (key: string): string => key.padEnd(SIZE, key);

function start(tuning: Partial<TierTuning> = {}): ClusterFixture {
  const tierTuning = { uploadLifeMs: 1_000, graceMs: 100, retentionMs: 0, ...tuning };
  return ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS, tierTuning });
}

function sleep(cluster: ClusterFixture, ms: number): Promise<void> {
  return new Promise((resolve) => cluster.time.set(ms, resolve));
}

async function statusWhen(
  cluster: ClusterFixture,
  db: Db,
  holds: (status: TierStatus) => boolean,
): Promise<TierStatus> {
  for (let left = 200; ; left--) {
    const status = await db.admin.tierStatus();
    if (holds(status)) return status;
    if (left === 0) throw new Error(`not reached: ${JSON.stringify(status)}`);
    cluster.run(100);
  }
}

/** Waits for the passes and the collection of a run. */
function finished(
  cluster: ClusterFixture,
  db: Db,
  { configNumber }: { configNumber: number },
): Promise<TierStatus> {
  return statusWhen(cluster, db, ({ collection }) => (collection?.run ?? 0) >= configNumber);
}

const run = async (cluster: ClusterFixture, db: Db) => finished(cluster, db, await db.admin.tierRun());
const coldBytes = ({ groups }: TierStatus): number => groups.reduce((sum, group) => sum + group.coldBytes, 0);
const storedBytes = ({ objectStore }: ClusterFixture): number =>
  [...objectStore.objects].reduce(
    (sum, [name, bytes]) => sum + (name.includes('/values/') ? bytes.length : 0),
    0,
  );

function counter({ stores }: ClusterFixture, name: keyof NonNullable<StoreStats['tiering']>): number {
  return stores.reduce((sum, { node }) => sum + (node.stats().tiering?.[name] ?? 0), 0);
}

async function configure(cluster: ClusterFixture): Promise<Db> {
  const db = await cluster.connect();
  await Promise.all([...KEYS, 'new'].map((key) => db.put(key, valueFor(key))));
  await db.admin.tierInit('/cold');
  await db.admin.tierSet('old/', 0);
  return db;
}

/** Runs the program on a cluster in which all of `KEYS` are cold, and the key `new` is local. */
function withColdValues(
  program: (db: Db, cluster: ClusterFixture) => Promise<void>,
  cluster = start(),
): Promise<void> {
  return cluster.drive(async () => {
    const db = await configure(cluster);
    expect(coldBytes(await run(cluster, db))).toBe(COLD_BYTES);
    await program(db, cluster);
    expect(cluster.fatal()).toEqual([]);
  });
}

async function expectValues(db: Db, keys = KEYS): Promise<void> {
  const records = await Array.fromAsync(db.scan({ prefix: 'old/' }));
  expect(records.map((record) => [record.key, record.text()])).toEqual(
    keys.map((key) => [key, valueFor(key)]),
  );
}

describe('reads', () => {
  test('a cold get makes one request, however many callers ask, and a scan one for each range', () =>
    withColdValues(async (db, cluster) => {
      const { requests } = cluster.objectStore;
      const before = requests.read;
      const records = await Promise.all(Array.from({ length: 100 }, () => db.get(FIRST)));
      expect(new Set(records.map((record) => record?.text()))).toEqual(new Set([valueFor(FIRST)]));
      await db.get(FIRST);
      expect([requests.read - before, counter(cluster, 'coldReads'), counter(cluster, 'cacheHits')]).toEqual([
        1, 101, 100,
      ]);
      await expectValues(db);
      expect(requests.read - before).toBeLessThanOrEqual(5);
    }));

  test('a local value does not wait for the cold ones in its batch, which need no cache to finish', () =>
    withColdValues(
      async (db, cluster) => {
        const { objectStore, time } = cluster;
        objectStore.delayMs = 400;
        const [before, startedAt] = [objectStore.requests.read, time.monoMs()];
        const cold = db.getMany(KEYS);
        await db.get('new');
        expect(time.monoMs() - startedAt).toBeLessThan(10);
        expect((await cold).map((record) => record?.text())).toEqual(KEYS.map(valueFor));
        expect(objectStore.requests.read - before).toBeLessThanOrEqual(4);
      },
      start({ cacheBytes: 0 }),
    ));

  test('reads finish with less memory than one value takes', () =>
    withColdValues(
      async (db, cluster) => {
        const { objectStore } = cluster;
        const read = objectStore.read.bind(objectStore);
        let [open, openMax] = [0, 0];
        objectStore.read = (name, offset, length, done) => {
          openMax = Math.max(openMax, ++open);
          read(name, offset, length, (result) => {
            open--;
            done(result);
          });
        };
        await Promise.all([expectValues(db), db.getMany(KEYS)]);
        expect(openMax).toBeLessThanOrEqual(new Set([cluster.leader(1), cluster.leader(2)]).size);
      },
      start({ cacheBytes: 0, readBytes: 1 }),
    ));

  test('an outage fails only the calls that need a cold value', () =>
    withColdValues(async (db, cluster) => {
      cluster.objectStore.isDown = true;
      expect([await db.exists(FIRST), await db.exists('old/'), await db.count({ prefix: 'old/' })]).toEqual([
        true,
        false,
        40,
      ]);
      await db.put(SECOND, 'replaced');
      expect(counter(cluster, 'failedRequests')).toBe(0);
      await expect(db.get(FIRST, { timeout: 200 })).rejects.toThrow('has not arrived from the object store');
      await expect(db.append(FIRST, '!', { timeout: 200 })).rejects.toThrow(
        'has not arrived from the object store',
      );
      const later = db.get(FIRST);
      await sleep(cluster, 100);
      cluster.objectStore.isDown = false;
      expect((await later)?.text()).toBe(valueFor(FIRST));
    }));

  test.each(['missing', 'corrupt'])('a %s value is an error that names its object', (kind) =>
    withColdValues(async (db, cluster) => {
      const { objects } = cluster.objectStore;
      const [name, bytes] = must(
        [...objects].find(([, each]) => utf8Decode(each).includes(FIRST)),
        'an object',
      );
      if (kind === 'missing') objects.delete(name);
      else bytes.fill(0, utf8Decode(bytes).indexOf(FIRST), utf8Decode(bytes).indexOf(FIRST) + 1);
      const error = { code: 'FLOTILLA_REFUSED', message: expect.stringContaining(`${kind}: object ${name}`) };
      for (const read of ['linearizable', 'follower', 'stale'] as const)
        await expect(db.get(FIRST, { read })).rejects.toMatchObject(error);
      const [append, put] = [db.append(FIRST, '!'), db.put('new', 'unaffected')];
      await expect(append).rejects.toMatchObject(error);
      await put;
      await expect(db.transaction(async (tx) => tx.append(FIRST, '!'))).rejects.toMatchObject(error);
      await expect(Array.fromAsync(db.scan({ prefix: 'old/' }))).rejects.toMatchObject(error);
      await expect(db.mirror({ prefix: 'old/' })).rejects.toMatchObject(error);
      cluster.run(6_000);
      const startedAt = cluster.time.monoMs();
      await expect(db.admin.backup({ to: memoryStore() })).rejects.toMatchObject({
        ...error,
        reason: 'cold-value-lost',
      });
      expect(cluster.time.monoMs() - startedAt).toBeLessThan(1_000);
      const checks = await Promise.all([0, 1, 2, 3].map((shard) => db.admin.verifyCold(shard)));
      expect(checks.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(COLD_BYTES);
      const problems = checks.flatMap((check) =>
        check.problems.map((each) => ({ ...each, key: utf8Decode(each.key) })),
      );
      expect(problems).toContainEqual({ key: FIRST, object: name, kind });
      if (kind === 'corrupt') expect(problems).toHaveLength(1);
      expect((await db.admin.status()).problems).toContainEqual(
        expect.objectContaining({ command: 'flotilla verify --cold' }),
      );

      const watch = db.watch({ key: FIRST, previous: true });
      await watch.ready;
      await db.put(FIRST, 'rewritten');
      expect((await watch[Symbol.asyncIterator]().next()).value).toMatchObject({
        key: FIRST,
        previousLost: true,
      });
      expect((await db.get(FIRST))?.text()).toBe('rewritten');
    }),
  );

  test('a watch omits only the previous values that are lost, and waits for the others during an outage', () =>
    withColdValues(
      async (db, cluster) => {
        const { objectStore } = cluster;
        const lost = KEYS.filter((_, at) => at % 3 === 0);
        for (const bytes of objectStore.objects.values())
          for (const at of lost.map((key) => utf8Decode(bytes).indexOf(key))) if (at >= 0) bytes[at] = 0;
        const watch = db.watch({ prefix: 'old/', previous: true });
        await watch.ready;
        objectStore.isDown = true;
        await Promise.all(
          [...KEYS, 'old/created'].map((key, at) =>
            at % 2 === 0 ? db.put(key, 'repaired') : db.delete(key),
          ),
        );
        await sleep(cluster, 2_000);
        objectStore.isDown = false;
        const events = new Map<string, unknown>();
        for await (const { key, previous, previousLost } of watch)
          if (events.set(key, previousLost ?? (previous && utf8Decode(previous))).size > KEYS.length) break;
        expect(events).toEqual(
          new Map<string, unknown>(KEYS.map((key) => [key, lost.includes(key) || valueFor(key)])).set(
            'old/created',
            undefined,
          ),
        );
        const checks = await Promise.all([0, 1, 2, 3].map((shard) => db.admin.verifyCold(shard)));
        expect(checks.flatMap(({ problems }) => problems)).toEqual([]);
        expect(checks.reduce((sum, { lostPreviousValues = 0 }) => sum + lostPreviousValues, 0)).toBe(
          lost.length,
        );
      },
      start({ cacheBytes: 0 }),
    ));

  test('a watch passes more lost values than a slow object store can confirm in a few seconds', () =>
    withColdValues(
      async (db, cluster) => {
        const stop = new AbortController();
        cluster.time.set(120_000, () => stop.abort());
        const watch = db.watch({ prefix: 'old/', previous: true, signal: stop.signal });
        await watch.ready;
        cluster.objectStore.objects.clear();
        cluster.objectStore.delayMs = 1_000;
        await db.deleteRange({ prefix: 'old/' });
        const flags: unknown[] = [];
        for await (const { previousLost } of watch) if (flags.push(previousLost) === KEYS.length) break;
        expect(flags).toEqual(KEYS.map(() => true));
      },
      start({ readBytes: 1 }),
    ));

  test('a read whose object was deleted after an overwrite reads again', () =>
    withColdValues(async (db, cluster) => {
      const { objectStore } = cluster;
      objectStore.delayMs = 30;
      objectStore.objects.clear();
      const read = db.get(FIRST);
      await sleep(cluster, 10);
      await db.put(FIRST, 'rewritten');
      expect([(await read)?.text(), counter(cluster, 'corruptReads')]).toEqual(['rewritten', 0]);
    }));

  test('watches and backups receive the values', async () => {
    const to = memoryStore();
    let id = '';
    await withColdValues(async (db) => {
      const watch = db.watch({ key: FIRST, previous: true });
      await watch.ready;
      await db.put(FIRST, valueFor(FIRST));
      const { previous } = (await watch[Symbol.asyncIterator]().next()).value as WatchEvent;
      expect(utf8Decode(must(previous, 'the previous value'))).toBe(valueFor(FIRST));
      ({ id } = await db.admin.backup({ to }));
    });
    await start().drive(async (cluster) => {
      const db = await cluster.connect();
      // Every cluster has the same cluster ID.
      await db.admin.restore({ from: { ...(await openBackup(to, id)), clusterId: 'lost' } });
      await expectValues(db);
    });
  });
});

describe('compression', () => {
  /** Unlike the fixture's default codec, zstd shortens the values of `KEYS`. */
  function startWithZstd(tuning: Partial<TierTuning> = {}, formatMax = 4): ClusterFixture {
    const tierTuning = { uploadLifeMs: 1_000, graceMs: 100, retentionMs: 0, cacheBytes: 0, ...tuning };
    const cluster = new ClusterFixture({ shardCount: 4, tierTuning });
    for (const store of cluster.stores) {
      store.compressor = new ZstdCompressor();
      store.formatMax = formatMax;
    }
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

  test('values are stored raw until the upgrade is finalized, and compressed when their object is rewritten', () =>
    withColdValues(
      async (db, cluster) => {
        for (const store of cluster.stores) {
          store.crash();
          store.formatMax = 4;
          store.start();
        }
        await db.admin.tierSet('new', 0);
        await run(cluster, db);
        expect(storedBytes(cluster)).toBe(COLD_BYTES + SIZE);
        await db.admin.finalizeUpgrade();
        cluster.run(3_000);
        await run(cluster, db);
        await expectValues(db);
        await db.deleteMany([...KEYS.slice(20), 'new']);
        await run(cluster, db);
        expect(storedBytes(cluster)).toBeLessThan(SIZE);
        await expectValues(db, KEYS.slice(0, 20));
      },
      startWithZstd({}, 3),
    ));
});

describe('recalls', () => {
  test('concurrent commands that need a value share one fetch', () =>
    withColdValues(async (db, cluster) => {
      const before = cluster.objectStore.requests.read;
      await Promise.all(Array.from({ length: 100 }, () => db.append(FIRST, '!')));
      expect((await db.get(FIRST))?.text()).toBe(valueFor(FIRST) + '!'.repeat(100));
      expect([cluster.objectStore.requests.read - before, counter(cluster, 'recalledBytes')]).toEqual([
        1,
        SIZE,
      ]);
    }));

  test('a recall needs room for the values under its prefix only, and empties the destination', () =>
    withColdValues(async (db, cluster) => {
      const store = cluster.store('s2');
      const { freeBytes } = store;
      store.freeBytes = 512 * 2 ** 20 + COLD_BYTES / 2;
      cluster.run(1_500);
      await expect(db.admin.tierRecall('old/', { plan: true })).rejects.toThrow(
        /store s2 has only .* needs 49 KiB/,
      );
      expect(coldBytes(await finished(cluster, db, await db.admin.tierRecall('old/1')))).toBe(30 * SIZE);
      store.freeBytes = freeBytes;
      cluster.run(1_500);
      expect(coldBytes(await finished(cluster, db, await db.admin.tierRecall('')))).toBe(0);
      expect(storedBytes(cluster)).toBe(0);
      await expectValues(db);
    }));
});

describe('passes', () => {
  test('values are offloaded without a request, once they are old enough', () =>
    start({ passIntervalMs: 1_000, sampleIntervalMs: 1_000 }).drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.tierInit('/cold');
      await db.admin.tierSet('', 5_000);
      await db.put(FIRST, valueFor(FIRST));
      cluster.run(4_900);
      expect(counter(cluster, 'coldBytes')).toBe(0);
      cluster.run(3_000);
      expect([counter(cluster, 'coldBytes'), counter(cluster, 'offloadedBytes')]).toEqual([SIZE, SIZE]);
    }));

  test('the first pass offloads what has become old enough since the rule was set, and an idle group takes no samples', () =>
    start().drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.tierInit('/cold');
      cluster.run(1_000);
      await db.put(FIRST, valueFor(FIRST));
      await db.admin.tierSet('', 4_000);
      cluster.run(4_300);
      expect(coldBytes(await run(cluster, db))).toBe(SIZE);
      await db.put(SECOND, valueFor(SECOND));
      cluster.run(2_000);
      const indexes = () => [1, 2].map((gid) => cluster.leader(gid).node.host.replica(gid)?.applied.index);
      const before = indexes();
      cluster.run(3_500);
      expect(indexes()).toEqual(before);
      await db.put('young', valueFor('young'));
      expect(coldBytes(await run(cluster, db))).toBe(2 * SIZE);
    }));

  test('a pass reports an outage, refers to no damaged upload, and continues under a new leader', () =>
    start({ objectBytes: 4 * SIZE }).drive(async (cluster) => {
      const db = await configure(cluster);
      const { objectStore } = cluster;
      const put = objectStore.put.bind(objectStore);
      const hasProblem = (text: string) => (status: TierStatus) =>
        status.groups.length === 2 && status.groups.every(({ problem }) => problem?.includes(text));
      objectStore.isDown = true;
      const request = await db.admin.tierRun();
      await statusWhen(cluster, db, hasProblem('the object store is down'));
      objectStore.put = (name, bytes, done) => put(name, bytes.with(0, 0), done);
      objectStore.isDown = false;
      expect(coldBytes(await statusWhen(cluster, db, hasProblem('other bytes')))).toBe(0);
      objectStore.put = put;
      const leader = cluster.leader(1);
      leader.crash();
      leader.start();
      const status = await finished(cluster, db, request);
      expect([coldBytes(status), storedBytes(cluster)]).toEqual([COLD_BYTES, COLD_BYTES]);
      expect(Math.max(...[...objectStore.objects.values()].map(({ length }) => length))).toBe(4 * SIZE);
      await expectValues(db);
    }));

  test('a run waits for a shard that moves, and plans count local bytes', () =>
    start().drive(async (cluster) => {
      const db = await configure(cluster);
      const gid = 3 - must(cluster.config.shards[0], 'a shard').owner;
      // The first page of a move does not wait for the rate.
      for (const key of cluster.keys(0, 3, 'large')) await db.put(key, new Uint8Array(70_000));
      await db.admin.policy({ moveBytesPerSecond: 1 });
      const { configNumber: id } = await db.admin.move(0, gid);
      cluster.until(() => cluster.shardOf(3 - gid, 0)?.openExport !== undefined);
      await db.admin.pause(id);
      const request = await db.admin.tierRun();
      await statusWhen(cluster, db, ({ groups }) =>
        groups.some(({ problem }) => problem === 'shard 0 is moving'),
      );
      await db.admin.policy({ moveBytesPerSecond: 0 });
      await db.admin.resume(id);
      expect(coldBytes(await finished(cluster, db, request))).toBe(COLD_BYTES);
      await db.deleteRange({ prefix: 'large' });
      const { plan } = await db.admin.move(0, 3 - gid, { plan: true });
      expect(plan?.bytes).toBeLessThan(2 * SIZE);
      await expectValues(db);
    }));
});

describe('collection', () => {
  test('one run rewrites sparse objects, also after a doubling, and leaves other names alone', () =>
    withColdValues(async (db, cluster) => {
      const { objectStore } = cluster;
      const foreign = `${cluster.store('s1').node.clusterId}/values/notes.txt`;
      objectStore.objects.set(foreign, new Uint8Array(0));
      objectStore.pageSize = 1;
      await db.admin.doubleShards({ from: 4 });
      const kept = KEYS.filter((_, at) => at % 2 === 0);
      await Promise.all(KEYS.filter((key) => !kept.includes(key)).map((key) => db.delete(key)));
      const { collection } = await run(cluster, db);
      expect(collection).toMatchObject({ objectBytes: COLD_BYTES / 2, unreferencedBytes: 0 });
      expect([storedBytes(cluster), objectStore.objects.has(foreign)]).toEqual([COLD_BYTES / 2, true]);
      await expectValues(db, kept);
    }));

  test('the small objects of a trickle of writes are merged', () =>
    withColdValues(async (db, cluster) => {
      const counts: number[] = [];
      for (let pass = 0; pass < 16; pass++) {
        for (const shard of [0, 1, 2, 3])
          for (const key of cluster.keys(shard, 1, `old/${pass}/`)) await db.put(key, valueFor(key));
        counts.push((await run(cluster, db)).collection?.objects ?? 0);
      }
      expect(counts.slice(-3)).toEqual([30, 32, 2]);
      expect(storedBytes(cluster)).toBe(COLD_BYTES + 64 * SIZE);
      expect((await db.get(FIRST))?.text()).toBe(valueFor(FIRST));
    }));

  test('a cluster that has been recovered elsewhere neither deletes nor uploads', () =>
    withColdValues(async (db, cluster) => {
      const { clusterId } = cluster.store('s1').node;
      cluster.objectStore.objects.set(
        `${clusterId}/owners/${recoveredClusterId(clusterId, 1)}`,
        new Uint8Array(0),
      );
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierRun();
      await statusWhen(
        cluster,
        db,
        ({ collectionProblem }) => collectionProblem?.includes('taken over') === true,
      );
      await db.put(FIRST, valueFor(FIRST));
      await db.admin.tierRun();
      await statusWhen(cluster, db, ({ groups }) =>
        groups.some(({ problem }) => problem?.includes('taken over')),
      );
      expect(storedBytes(cluster)).toBe(COLD_BYTES);
    }));

  test('a recovered cluster only reads the destination until it has taken it over', async () => {
    const cluster = start();
    const { objects, requests } = cluster.objectStore;
    await withColdValues((db) => db.close(), cluster);
    const { formerClusterId, clusterId } = recover(cluster, 's1');
    const before = [requests.put, requests.delete];
    await cluster.drive(async () => {
      const db = await cluster.connect();
      await expectValues(db);
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierRun();
      cluster.run(5_000);
      expect(storedBytes(cluster)).toBe(COLD_BYTES);
      expect((await db.admin.tierStatus()).collectionProblem).toContain('flotilla tier take-over');
      await db.put(FIRST, valueFor(FIRST));
      await db.admin.tierRun();
      expect((await db.admin.tierTakeOver({ plan: true })).changed).toBe(true);
      cluster.run(5_000);
      expect([requests.put, requests.delete]).toEqual(before);

      const { collectionProblem } = await finished(cluster, db, await db.admin.tierTakeOver());
      expect([storedBytes(cluster), collectionProblem]).toEqual([SIZE, undefined]);
      expect(objects.has(`${formerClusterId}/owners/${clusterId}`)).toBe(true);
      expect((await db.admin.tierTakeOver()).changed).toBe(false);
      await expectValues(db, [FIRST]);
    });
  });

  test('of two recoveries of one cluster, the second deletes nothing until the first has been given up', async () => {
    const cluster = start();
    const { objects } = cluster.objectStore;
    await withColdValues((db) => db.close(), cluster);
    const { formerClusterId, clusterId } = recover(cluster, 's1');
    const other = `${formerClusterId}/owners/${recoveredClusterId(formerClusterId, 1)}`;
    objects.set(other, new Uint8Array(0));
    await cluster.drive(async () => {
      const db = await cluster.connect();
      await db.deleteRange({ prefix: 'old/' });
      const request = await db.admin.tierTakeOver();
      await statusWhen(cluster, db, ({ collectionProblem }) => collectionProblem?.includes(other) === true);
      // Its own marker stops the other cluster too.
      expect([storedBytes(cluster), objects.has(`${formerClusterId}/owners/${clusterId}`)]).toEqual([
        COLD_BYTES,
        true,
      ]);
      objects.delete(other);
      await finished(cluster, db, request);
      expect(storedBytes(cluster)).toBe(0);
    });
  });
});

describe('a change of destination', () => {
  function addDestination(cluster: ClusterFixture): MemoryObjectStore {
    const next = new MemoryObjectStore(cluster.time);
    for (const { otherDestinations } of cluster.stores) otherDestinations.set('/next', next);
    return next;
  }

  async function recallAll(cluster: ClusterFixture, db: Db): Promise<void> {
    await db.admin.tierRecall('');
    await statusWhen(cluster, db, (status) => coldBytes(status) === 0);
  }

  test('needs all values recalled, but not the former destination, whose objects it leaves', () =>
    withColdValues(async (db, cluster) => {
      const { objectStore } = cluster;
      const next = addDestination(cluster);
      await expect(db.admin.tierInit('/next')).rejects.toThrow('the rule for "old/" offloads');
      await db.admin.tierUnset('old/');
      await expect(db.admin.tierInit('/next')).rejects.toThrow('has cold values');
      await recallAll(cluster, db);
      objectStore.isDown = true;
      await db.admin.tierInit('/next', { plan: true });
      expect([next.objects.size, (await db.admin.tierStatus()).destination]).toEqual([0, '/cold']);
      expect((await db.admin.tierInit('/next')).message).toMatch(/objects in \/cold\/.* are left in place/);
      objectStore.isDown = false;
      const before = { ...objectStore.requests };
      await db.admin.tierSet('old/', 0);
      expect((await run(cluster, db)).collection?.objectBytes).toBe(COLD_BYTES);
      await expectValues(db);
      expect([storedBytes(cluster), objectStore.requests]).toEqual([COLD_BYTES, before]);
    }));

  test('ends a conflict, and a return deletes nothing before a takeover', () =>
    withColdValues(async (db, cluster) => {
      const next = addDestination(cluster);
      const conflict = `${cluster.store('s1').node.clusterId}/claims/000000000000-conflict`;
      cluster.objectStore.objects.set(conflict, new Uint8Array(0));
      const recall = async () => finished(cluster, db, await db.admin.tierRecall(''));
      expect((await recall()).collectionProblem).toContain('take-over');
      await db.admin.tierInit('/next');
      await db.admin.tierSet('old/', 0);
      expect(coldBytes(await run(cluster, db))).toBe(COLD_BYTES);
      expect((await recall()).collectionProblem).toBeUndefined();
      expect([...next.objects.keys()].filter((name) => name.includes('/values/'))).toEqual([]);

      const { collectionProblem } = await finished(cluster, db, await db.admin.tierInit('/cold'));
      expect([collectionProblem, storedBytes(cluster)]).toEqual([
        expect.stringContaining('take-over'),
        COLD_BYTES,
      ]);
      await finished(cluster, db, await db.admin.tierTakeOver());
      expect(storedBytes(cluster)).toBe(0);
    }));

  test('waits for the watch events that have cold previous values', () =>
    withColdValues(async (db, cluster) => {
      addDestination(cluster);
      await db.admin.policy({ watchRetentionMs: 60_000 });
      await db.watch({ key: FIRST, previous: true }).ready;
      await db.delete(FIRST);
      await recallAll(cluster, db);
      await expect(db.admin.tierInit('/next')).rejects.toThrow('watch events');
      cluster.run(130_000);
      expect((await db.admin.tierInit('/next')).changed).toBe(true);
    }));

  test('waits for a backup, whose images may have stubs', () =>
    withColdValues(async (db, cluster) => {
      addDestination(cluster);
      cluster.objectStore.isDown = true;
      const backup = db.admin.backup({ to: memoryStore() });
      await sleep(cluster, 500);
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierUnset('old/');
      await expect(db.admin.tierInit('/next')).rejects.toThrow('backed up');
      cluster.objectStore.isDown = false;
      await backup;
      expect((await db.admin.tierInit('/next')).changed).toBe(true);
    }));

  test('waits for a move, whose staged copy may have stubs', () =>
    withColdValues(async (db, cluster) => {
      const { owner } = must(cluster.config.shards[0], 'a shard');
      for (const key of cluster.keys(0, 3, 'padding')) await db.put(key, new Uint8Array(70_000));
      await db.admin.policy({ moveBytesPerSecond: 1 });
      const { configNumber: id } = await db.admin.move(0, 3 - owner);
      cluster.until(() => cluster.shardOf(owner, 0)?.openExport !== undefined);
      await db.admin.pause(id);
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierUnset('old/');
      await expect(db.admin.tierInit('/next')).rejects.toThrow('shard 0 is being moved');
    }));

  test('waits for an offload in flight, and then finds its stubs', () =>
    start({ uploadLifeMs: 10_000 }).drive(async (cluster) => {
      const db = await configure(cluster);
      addDestination(cluster);
      cluster.objectStore.delayMs = 500;
      await db.admin.tierRun();
      cluster.until(() => storedBytes(cluster) > 0);
      await db.admin.tierUnset('old/');
      expect(coldBytes(await db.admin.tierStatus())).toBe(0);
      await expect(db.admin.tierInit('/next')).rejects.toThrow('has cold values');
      await expectValues(db);
    }));
});

test('a destination is accepted only if every store sees the same objects there', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const store = must(
      cluster.stores.findLast((each) => each !== cluster.leader(0)),
      'a follower',
    );
    const restart = (objectStore: MemoryObjectStore): void => {
      store.crash();
      store.objectStore = objectStore;
      store.start();
      cluster.run(1_000);
    };
    await expect(db.admin.tierInit('s3://user:secret@bucket')).rejects.toThrow('without credentials');
    expect(cluster.objectStore.requests.put).toBe(0);
    store.crash();
    await expect(db.admin.tierInit('/cold')).rejects.toThrow(`store ${store.id} does not answer`);
    restart(new MemoryObjectStore(cluster.time));
    await expect(db.admin.tierInit('/cold')).rejects.toThrow(`store ${store.id} cannot use /cold`);
    expect([(await db.admin.tierStatus()).destination, store.node.stats().tiering]).toEqual([
      undefined,
      undefined,
    ]);
    restart(cluster.objectStore);
    await db.admin.tierInit('/cold', { plan: true });
    expect(cluster.objectStore.objects.size).toBe(0);
    await db.admin.tierInit('/cold');
    expect([(await db.admin.tierStatus()).destination, cluster.objectStore.objects.size]).toEqual([
      '/cold',
      1,
    ]);
  }));

test('the status of the largest cluster fits a message', () => {
  const codec = new PlainControlCodec();
  const gids = Array.from({ length: limits.groupsMax }, (_, at) => at + 1);
  const figures = { localBytes: 1, coldBytes: 2, finishedRun: 3, shardsDone: 4, shardsTotal: 5 };
  const statusOf = (problem: string | undefined) => ({
    destination: '/cold',
    rules: [],
    run: 6,
    groups: gids.map((gid) => ({ gid, ...figures, problem })),
    unreachable: gids,
    collection: undefined,
  });
  for (const problem of [undefined, '€'.repeat(2_000)]) {
    const message = codec.encode(encodeTierStatus(statusOf(problem)));
    expect(message.length).toBeLessThan(limits.clientFrameBytes);
    expect(readTierStatus(codec.decode(message))).toEqual(statusOf(problem?.slice(0, 64)));
  }
});
