// @module-tag release
import type { Db, ReadOptions } from '@flotilla/client';
import { ANONYMOUS } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { SlowNetwork } from '../../support/store/slow-network.ts';
import { adapters, large, openLevel } from '../client/adapters/fixture.ts';

const MIB = 1_048_576;
/** 2 Mbit/s. */
const BYTES_PER_MS = 250;
const LARGE = new Uint8Array(MIB).fill(7);

/** The data is on s2 to s4. A relayed client reaches only s1. */
const routes = {
  'a direct connection': { slow: [/^app/, /^s/], isRelayed: false },
  'a slow link to a relay': { slow: [/^app/, /^s/], isRelayed: true },
  'a slow link behind a relay': { slow: [/^s1/, /^s[234]/], isRelayed: true },
} as const;

interface Scene {
  readonly db: Db;
  readonly network: SlowNetwork;
  readonly cluster: ClusterFixture;
  /** The times at which the client gave up a silent connection. */
  readonly cuts: readonly number[];
  sleep(ms: number): Promise<void>;
}

async function over(
  route: keyof typeof routes,
  program: (scene: Scene) => Promise<void>,
  waitForTransfers = false,
): Promise<void> {
  const { slow, isRelayed } = routes[route];
  const cluster = new ClusterFixture({ count: 4 });
  const network = new SlowNetwork(cluster, slow[0], slow[1]);
  cluster.bootstrap().until(() => cluster.config.stores.length === 4);
  cluster.join([1, 's2', 's3', 's4'], [2, 's2', 's3', 's4']);
  cluster.settled();
  if (isRelayed) cluster.block(/^app/, /^s[234]/);
  await cluster.drive(async () => {
    const cuts: number[] = [];
    const db = await cluster.connectWith(
      () => ANONYMOUS,
      (event) => {
        if (event.event === 'disconnected' && event.reason.includes('silent'))
          cuts.push(cluster.time.monoMs());
      },
      { waitForTransfers },
    );
    network.bytesPerMs = BYTES_PER_MS;
    network.bytes = 0;
    const sleep = (ms: number): Promise<void> => new Promise((resolve) => cluster.time.set(ms, resolve));
    await program({ db, network, cluster, cuts, sleep });
  });
}

describe.each(Object.keys(routes) as (keyof typeof routes)[])('%s', (route) => {
  test('a put, a get and a backup each transfer a large value once', () =>
    over(route, async ({ db, network, cuts }) => {
      await db.put('large', LARGE);
      expect((await db.get('large'))?.value.length).toBe(MIB);
      expect(await db.admin.backup({ to: memoryStore() })).toMatchObject({ records: 1 });
      expect(cuts).toEqual([]);
      expect(network.bytes).toBeLessThan(3.5 * MIB);
    }));

  test.each(['put', 'get'])('a store that stops answering after part of a %s is given up', (call) =>
    over(route, async ({ db, cluster, cuts, sleep }) => {
      await db.put('large', LARGE);
      const failed = expect(call === 'put' ? db.put('large', LARGE) : db.get('large')).rejects.toThrow();
      await sleep(2_000);
      cluster.block(routes[route].slow[0], routes[route].slow[1]);
      const blockedAtMs = cluster.time.monoMs();
      await failed;
      expect((cuts[0] as number) - blockedAtMs).toBeLessThan(3_750);
    }),
  );
});

test.each([
  ['a direct connection', 4_000, 1_000],
  ['a direct connection', 4, MIB],
  ['a slow link to a relay', 100, 40_000],
] as const)('over %s, bulk calls for %i values of %i bytes finish and keep a lock', (route, count, bytes) =>
  over(route, async ({ db, network, cuts }) => {
    const lock = await db.lock('job', { ttl: 5_000 });
    const keys = Array.from({ length: count }, (_, at) => `record/${at}`);
    await db.putMany(keys.map((key) => [key, LARGE.subarray(0, bytes)]));
    expect((await db.getMany(keys)).filter((record) => record?.value.length === bytes).length).toBe(count);
    expect((await Array.fromAsync(db.scan({ prefix: 'record/' }))).length).toBe(count);
    expect(lock.signal.reason).toBeUndefined();
    expect(cuts).toEqual([]);
    expect(network.bytes).toBeLessThan(3.5 * count * bytes);
    await lock.release();
    expect(await db.tryLock('job', { ttl: 5_000 })).toBeDefined();
  }),
);

test('the own timeout of a bulk call does not pause', () =>
  over('a direct connection', async ({ db }) => {
    await expect(db.putMany({ large: LARGE }, { timeout: 3_000 })).rejects.toThrow('the deadline passed');
  }));

test('the connections for renewals are closed after the transfer', () =>
  over('a direct connection', async ({ db, cluster, sleep }) => {
    await db.lease('{a}lease', '', { ttl: 5_000 });
    await db.put('{a}large', LARGE);
    const during = cluster.hub.connections;
    await sleep(35_000);
    expect(cluster.hub.connections).toBeLessThan(during);
  }));

function entries(count: number, bytes = 10_000): [key: string, value: string][] {
  return Array.from({ length: count }, (_, at) => [`record/${at}`, large(`${at}`, bytes)]);
}

test.each([
  [50, 1],
  [205, 2],
])('a Level batch of %i values is sent at most %i times, and the next one once', (count, times) =>
  over('a direct connection', async ({ db, network }) => {
    const level = await openLevel(db);
    for (const timesMax of [times, 1]) {
      network.bytes = 0;
      await level.batch(entries(count));
      expect(network.bytes).toBeLessThan((timesMax + 0.2) * count * 10_000);
    }
    expect(await db.count()).toBe(count);
  }),
);

test('a transaction that outlasts its locks ends with advice', () =>
  over('a direct connection', async ({ db, network }) => {
    network.bytesPerMs = BYTES_PER_MS / 4;
    await expect((await openLevel(db)).batch(entries(200))).rejects.toThrow('the network is too slow');
    expect(await db.count()).toBe(0);
  }));

test('with waitForTransfers, the later steps of a call have time left', () =>
  over(
    'a direct connection',
    async ({ db }) => {
      const timeout = 3_000;
      await db.put('large', LARGE);
      expect((await db.put('large', LARGE, { previous: true, timeout })).previous?.value.length).toBe(MIB);
      await db.transaction(
        async (tx) => {
          await tx.get('large');
          for (const [key, value] of entries(190)) tx.put(key, value);
        },
        { timeout },
      );
      expect(await db.count()).toBe(191);
    },
    true,
  ));

describe.each(adapters)('%s with a default client', (_, open) => {
  test('finishes concurrent large calls, and the small calls behind them', () =>
    over('a direct connection', async ({ db, cuts, sleep }) => {
      const subject = await open(db);
      const all = entries(4, 1_200_000);
      await Promise.all([
        ...all.map(([key, value]) => subject.set(key, value)),
        sleep(1_000).then(() => subject.set('small', 'value')),
      ]);
      const reads = all.map(async ([key, value]) => (await subject.get(key)) === value);
      const small = sleep(1_000).then(() => subject.has('small'));
      expect(await Promise.all([...reads, small])).toEqual([true, true, true, true, true]);
      expect(cuts).toEqual([]);
    }));

  test('times out if the stores stop answering during a transfer', () =>
    over('a direct connection', async ({ db, cluster, sleep }) => {
      const failed = expect((await open(db)).batch(entries(100))).rejects.toThrow();
      await sleep(2_000);
      cluster.block(/^app/, /^s/);
      const blockedAtMs = cluster.time.monoMs();
      await failed;
      expect(cluster.time.monoMs() - blockedAtMs).toBeLessThan(11_000);
    }));
});

/** Expects a call to fail within a minute, while reads of the key `{a}large` keep the connection congested. */
async function expectEndsBesideTransfer(
  { db, cluster, network }: Scene,
  call: () => Promise<unknown>,
  read: ReadOptions = {},
): Promise<void> {
  network.bytesPerMs = BYTES_PER_MS;
  const endMs = cluster.time.monoMs() + 60_000;
  let error: unknown;
  call().catch((cause) => (error = cause));
  const keepReading = async (): Promise<void> => {
    while (error === undefined && cluster.time.monoMs() < endMs)
      await db.get('{a}large', { timeout: 60_000, ...read });
  };
  await Promise.all([0, 1, 2, 3].map(keepReading));
  expect(error).toMatchObject({ retry: 'backoff' });
}

test('the pauses of a timeout end if the group has no quorum', () =>
  over('a direct connection', async (scene) => {
    const { db, cluster, network, sleep } = scene;
    network.bytesPerMs = Number.POSITIVE_INFINITY;
    await db.put('{a}large', LARGE.subarray(0, 200_000));
    await sleep(1_000);
    cluster.block(/^s[34]/, /./);
    await sleep(15_000);
    const put = (): Promise<unknown> => db.waitingForTransfers().put('{a}key', '');
    await expectEndsBesideTransfer(scene, put, { read: 'stale', maxAge: 3_600_000 });
  }));

test('the pauses of a transaction end if its cold value does not arrive', () =>
  over('a direct connection', async (scene) => {
    const { db, cluster, network, sleep } = scene;
    const [key, value] = ['cold/{a}', 'v'.repeat(300)];
    network.bytesPerMs = Number.POSITIVE_INFINITY;
    await db.put(key, value);
    await db.put('{a}large', LARGE.subarray(0, 200_000));
    await db.admin.tierInit('/cold');
    await db.admin.tierSet('cold/', 0);
    await db.admin.tierRun();
    while ((await db.peekMany([key]))[0]?.value !== undefined) await sleep(100);
    cluster.objectStore.isDown = true;
    await expectEndsBesideTransfer(scene, () =>
      db.waitingForTransfers().atomic({ checks: [{ key, value }], writes: [{ type: 'delete', key }] }),
    );
  }));
