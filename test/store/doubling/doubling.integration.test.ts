import { type Db, openBackup } from '@flotilla/client';
import { hostTuning } from '@flotilla/host';
import { expect, test } from 'vitest';
import { openCut } from '../../../packages/client/src/admin/backup/cut.ts';
import { credentialOf, DENIED, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { dump, plan, recover, stopAll } from '../../support/store/recovery.ts';

const keysOf = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, at) => `${prefix}${1_000 + at}`);
const KEYS = keysOf('k/', 200);
const FILLER = keysOf('filler/', 64);
const fill = (db: Db, keys = KEYS, value = 'v'): Promise<unknown> =>
  db.putMany(keys.map((key) => [key, value] as const));
const refused = (call: Promise<unknown>, reason: string): Promise<void> =>
  expect(call).rejects.toMatchObject({ reason });
const sleep = (cluster: ClusterFixture, ms: number): Promise<void> =>
  new Promise((resolve) => cluster.time.set(ms, resolve));

/** Starts with four shards in two groups. */
function scenario(
  title: string,
  program: (cluster: ClusterFixture, db: Db) => Promise<void>,
  groups?: string[][],
): void {
  test(title, () =>
    ClusterFixture.start({ shardCount: 4, groups: groups ?? TWO_GROUPS }).drive(async (cluster) => {
      await program(cluster, await cluster.connect());
      expect(cluster.fatal()).toEqual([]);
    }),
  );
}

async function double(cluster: ClusterFixture, db: Db, from: number): Promise<void> {
  await db.admin.doubleShards({ from });
  cluster.until(() =>
    cluster.stores.every((store) => !store.isRunning || store.node.config.shards.length === 2 * from),
  );
}

/** Moves the first halves of the original shards away from their siblings. */
async function separate(cluster: ClusterFixture, db: Db): Promise<void> {
  for (const [shard, { owner }] of cluster.config.shards.slice(0, 4).entries())
    await db.admin.move(shard, 3 - owner);
  cluster.settled();
}

/** Pauses a doubling when only some shards have split, and returns its ID. */
async function doubleHalfway(cluster: ClusterFixture, db: Db): Promise<number> {
  await fill(db, FILLER, 'x'.repeat(8_192));
  await db.admin.policy({ moveBytesPerSecond: 200_000 });
  const { configNumber } = await db.admin.doubleShards({ from: 4 });
  while ((await db.admin.status()).splitShards === 0) cluster.run(20);
  await db.admin.pause(configNumber);
  cluster.run(3_000);
  expect((await db.admin.status()).splitShards).toBeLessThan(4);
  return configNumber;
}

scenario('every call works for a new client while only some shards have split', async (cluster, db) => {
  await fill(db);
  const cursor = await db.watch({ prefix: 'k/' }).ready;
  const id = await doubleHalfway(cluster, db);
  const fresh = (): Promise<Db> => cluster.connect();
  expect(await Array.fromAsync((await fresh()).scan({ prefix: 'k/', limit: 10 }), ({ key }) => key)).toEqual(
    KEYS.slice(0, 10),
  );
  expect(await (await fresh()).count({ prefix: 'k/' })).toBe(KEYS.length);
  expect(await (await fresh()).getMany(KEYS)).not.toContain(undefined);
  await (await fresh()).atomic({ writes: KEYS.map((key) => ({ type: 'put', key, value: 'w' })) });
  expect(await (await fresh()).deleteWholeRange({ prefix: 'k/' })).toEqual({ deleted: KEYS.length });
  const events: string[] = [];
  for await (const { type, key } of (await fresh()).watch({ prefix: 'k/', cursor }))
    if (events.push(`${type} ${key}`) === 2 * KEYS.length) break;
  expect(events.sort()).toEqual(['delete', 'put'].flatMap((type) => KEYS.map((key) => `${type} ${key}`)));
  expect(await db.admin.status()).toMatchObject({
    health: 'healthy',
    problems: [{ command: `flotilla resume ${id}` }],
  });
  await expect(db.admin.backup({ to: memoryStore() })).rejects.toThrow('the shard count is doubling');
  await db.admin.resume(id);
  await double(cluster, db, 4);
  expect(await db.count()).toBe(FILLER.length);
});

test.each([1, 2])('a new client learns all the splits of a transaction at once, in %i groups', (count) =>
  ClusterFixture.start({ shardCount: 64, groups: Array(count).fill(['s1', 's2', 's3']) }).drive(
    async (cluster) => {
      const db = await cluster.connect();
      await fill(db, KEYS, 'x'.repeat(2_048));
      await db.admin.policy({ moveBytesPerSecond: 200_000 });
      const { configNumber } = await db.admin.doubleShards({ from: 64 });
      while (((await db.admin.status()).splitShards as number) < 48) cluster.run(20);
      await db.admin.pause(configNumber);
      cluster.run(1_000);
      expect(cluster.config.shards).toHaveLength(64);
      const writes = KEYS.map((key) => ({ type: 'put', key, value: 'w' }) as const);
      await (await cluster.connect()).atomic({ writes }, { timeout: 200 });
      expect((await db.getMany(KEYS)).map((record) => record?.text())).toEqual(KEYS.map(() => 'w'));
    },
  ),
);

scenario(
  'a scan, a cursor, a transaction and a lock outlast two doublings and moves',
  async (cluster, db) => {
    const many = keysOf('many/', 3_000);
    await fill(db, many);
    const scan = db.scan({ prefix: 'many/' })[Symbol.asyncIterator]();
    const scanned = [(await scan.next()).value?.key];
    const cursor = await db.watch({ prefix: 'k/' }).ready;
    await using lock = await db.lock('job', { ttl: 2_000 });
    await fill(db, KEYS.slice(0, 100));
    const counts: number[] = [];
    await db.transaction(async (tx) => {
      counts.push((await Array.fromAsync(await tx.scan({ prefix: 'k/' }))).length);
      tx.put('count', `${counts.at(-1)}`);
      if (counts.length > 1) return;
      await double(cluster, db, 4);
      await double(cluster, db, 8);
      await separate(cluster, db);
      await fill(db, KEYS.slice(100));
    });
    expect(counts).toEqual([100, 200]);
    for (let next = await scan.next(); next.done !== true; next = await scan.next())
      scanned.push(next.value.key);
    expect(scanned).toEqual(many);
    const watched: string[] = [];
    for await (const { key } of db.watch({ prefix: 'k/', cursor }))
      if (watched.push(key) === KEYS.length) break;
    expect(watched.sort()).toEqual(KEYS);
    await sleep(cluster, 2_500);
    await db.atomic({ checks: [lock.check], writes: [{ type: 'put', key: 'done', value: '' }] });
    expect(await db.get('done')).toBeDefined();
  },
);

scenario('writes whose replies were lost before two doublings take effect once', async (cluster, db) => {
  const caller = await cluster.connect();
  const counters = keysOf('n/', 32);
  await fill(caller);
  const { policy } = cluster.hub;
  cluster.hub.policy = { route: (_from, to) => (to.startsWith('app2') ? Number.POSITIVE_INFINITY : 0.3) };
  const calls = Promise.all([
    caller.deleteWholeRange({ prefix: 'k/' }),
    ...counters.map((key) => caller.increment(key)),
  ]);
  await sleep(cluster, 50);
  expect([await db.count({ prefix: 'k/' }), await db.count({ prefix: 'n/' })]).toEqual([0, counters.length]);
  await fill(db);
  await double(cluster, db, 4);
  await double(cluster, db, 8);
  await separate(cluster, db);
  // The client gives up the silent connections, and with them the replies.
  await sleep(cluster, 5_000);
  cluster.hub.policy = policy;
  expect((await calls)[0]).toEqual({ deleted: KEYS.length });
  expect((await db.getMany(counters)).map((record) => record?.text())).toEqual(counters.map(() => '1'));
  expect(await db.count({ prefix: 'k/' })).toBe(KEYS.length);
});

scenario('a doubling does not start during a backup or without space', async (cluster, db) => {
  await fill(db);
  const cut = await openCut(cluster.core, {});
  await refused(db.admin.doubleShards({ from: 4 }), 'backup-running');
  await cut.close(undefined);
  const { number } = cluster.config;
  expect((await db.admin.doubleShards({ from: 4, plan: true })).message).toContain('4 shards into 8');
  cluster.store('s3').freeBytes = hostTuning.diskLowBytes;
  cluster.run(3_000);
  await refused(db.admin.doubleShards({ from: 4 }), 'no-space');
  expect(cluster.config.number).toBe(number);
});

scenario('a doubling waits for disk space and says so', async (cluster, db) => {
  const id = await doubleHalfway(cluster, db);
  const store = cluster.store('s3');
  const { freeBytes } = store;
  store.freeBytes = hostTuning.diskFullBytes - 1;
  cluster.run(3_000);
  await db.admin.resume(id);
  cluster.run(8_000);
  expect((await db.admin.status()).problems.map(({ what }) => what)).toContainEqual(
    expect.stringContaining('waiting for disk space'),
  );
  store.freeBytes = freeBytes;
  await double(cluster, db, 4);
});

scenario('a dump from disk has each key once during a doubling', async (cluster, db) => {
  await doubleHalfway(cluster, db);
  stopAll(cluster);
  const { records, ...findings } = dump(cluster.store('s1'));
  expect(Object.keys(records).sort()).toEqual(FILLER);
  expect(findings).toEqual({ notes: [], damage: [] });
});

/** Recovers from s1 alone. The cluster must serve at once, reach eight shards and be able to double again. */
async function expectRecovery(cluster: ClusterFixture, old: Db, keys: readonly string[]): Promise<void> {
  await old.close();
  recover(cluster, 's1');
  const db = await cluster.connect();
  const stored = (): Promise<string[]> => Array.fromAsync(db.scan({ prefix: 'filler/' }), ({ key }) => key);
  await fill(db);
  expect(await stored()).toEqual(keys);
  await db.admin.policy({ moveBytesPerSecond: 0 });
  cluster.until(() => cluster.config.shards.length === 8);
  await separate(cluster, db);
  await double(cluster, db, 8);
  expect(await stored()).toEqual(keys);
  expect(await db.getMany(KEYS)).not.toContain(undefined);
  expect(plan(cluster, 's1').groups.flatMap(({ damaged }) => damaged)).toEqual([]);
}

scenario('a recovery continues a doubling', async (cluster, db) => {
  await doubleHalfway(cluster, db);
  await expectRecovery(cluster, db, FILLER);
});

for (const when of ['during', 'after']) {
  scenario(
    `a recovery ${when} a doubling keeps one group and recreates a lost one`,
    async (cluster, db) => {
      const places = await Promise.all(FILLER.map((key) => db.admin.where(key)));
      const id = await doubleHalfway(cluster, db);
      if (when === 'after') {
        await db.admin.resume(id);
        await double(cluster, db, 4);
      }
      await expectRecovery(
        cluster,
        db,
        places.filter(({ gid }) => gid === 1).map(({ key }) => key),
      );
    },
    [['s1'], ['s2']],
  );
}

test.each([false, true])('a survivor that missed a doubling, with later moves: %s', (hasMoves) =>
  ClusterFixture.start({ shardCount: 4, count: 4, groups: [['s1', 's2', 's3'], ['s4']] }).drive(
    async (cluster) => {
      const db = await cluster.connect(undefined, 's2');
      await fill(db);
      cluster.run(1_000);
      cluster.store('s1').crash();
      await double(cluster, db, 4);
      if (hasMoves) await separate(cluster, db);
      await db.close();
      if (hasMoves) {
        expect(() => plan(cluster, 's1', 's4')).toThrow('the data on s1 is from before a doubling');
        return;
      }
      recover(cluster, 's1', 's4');
      cluster.until(() => cluster.config.shards.length === 8);
      expect(await (await cluster.connect()).getMany(KEYS)).not.toContain(undefined);
    },
  ),
);

scenario('a doubled cluster needs a full backup, which restores at any depth', async (cluster, db) => {
  const to = memoryStore();
  await fill(db);
  const base = (await db.admin.backup({ to })).id;
  await double(cluster, db, 4);
  await expect(db.admin.backup({ to, base })).rejects.toThrow('it has 4 shards and the cluster has 8');
  const { id } = await db.admin.backup({ to });
  // Every cluster has the same cluster ID.
  const from = { ...(await openBackup(to, id)), clusterId: 'lost' };
  for (const shardCount of [8, 4]) {
    await ClusterFixture.start({ shardCount, groups: TWO_GROUPS }).drive(async (target) => {
      const restored = await target.connect();
      if (shardCount === 4) await double(target, restored, 4);
      await restored.admin.restore({ from });
      expect(await restored.getMany(KEYS)).toEqual(await db.getMany(KEYS));
    });
  }
});

scenario('a sample names the most requested key and hash tag, to admins only', async (cluster, setup) => {
  await double(cluster, setup, 4);
  const db = await secure(cluster);
  const { shard } = await db.admin.where('{t}');
  await expect((await cluster.connect(credentialOf('alice'))).admin.sampleKeys(shard)).rejects.toMatchObject(
    DENIED,
  );
  const sample = db.admin.sampleKeys(shard);
  await sleep(cluster, 10);
  await db.put('{t}a', '');
  await db.getMany(['{t}a', '{t}b']);
  await db.atomic({ writes: ['{t}a', '{t}c'].map((key) => ({ type: 'delete', key })) });
  const { key, tag, ...counts } = await sample;
  expect([key, tag].map((name) => Buffer.from(name).toString())).toEqual(['{t}a', 't']);
  expect(counts).toEqual({ size: 5, keyCount: 3, tagCount: 5 });
  const flood = db.admin.sampleKeys(shard);
  await sleep(cluster, 10);
  await db.getMany(keysOf('{t}', 500));
  expect((await flood).size).toBe(50);
});
