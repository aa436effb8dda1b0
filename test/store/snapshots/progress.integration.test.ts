import { Db } from '@flotilla/client';
import { SimCluster } from '@flotilla/testkit/internal';
import { afterEach, expect, test, vi } from 'vitest';
import { runInSteps } from '../../support/store/archiver-rig.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { expectAll, withKeys } from './fixture.ts';

afterEach(() => vi.restoreAllMocks());

const STORES = ['s1', 's2', 's3'];
const ACCOUNTS = Array.from({ length: 200 }, (_, at) => `account/${at}`);
const WRITERS = 3;

/** Transfers beside an archiver, a backup and a rebalancing, with or without a loop of snapshots. */
async function run(hasSnapshots: boolean) {
  const cluster = new SimCluster(1, {
    stores: 3,
    groups: 2,
    shards: 64,
    syncMs: 10,
    tuning: {},
    pieceBytes: 65_536,
    clockDrift: false,
  });
  cluster.bootstrap();
  const { time } = cluster.world;
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(cluster.store('s1').clock.wallMs()));
  const connect = (name: string): Db => new Db(cluster.addClient(name, 10_000).core);
  const [db, reporter, { admin }, archiver] = [
    connect('app'),
    connect('reporter'),
    connect('operator'),
    connect('archiver'),
  ];
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => time.set(ms, resolve));
  const random = cluster.world.random.fork('transfers');
  const isMoving = (): boolean =>
    cluster.newestConfig()?.shards.some(({ intent }) => intent !== undefined) === true;
  const counts = { transfers: 0, points: 0, snapshots: 0, longestOpeningMs: 0, ms: 0 };
  const stop = new AbortController();
  const repeat = async (step: () => Promise<void>): Promise<void> => {
    while (!stop.signal.aborted) await step();
  };
  const transfer = async (): Promise<void> => {
    const writes = [1, -1].map((by) => ({
      type: 'increment' as const,
      key: ACCOUNTS[random.below(ACCOUNTS.length)] as string,
      by,
    }));
    await db.atomic({ writes });
    counts.transfers++;
  };
  const report = async (): Promise<void> => {
    const startMs = time.monoMs();
    await using snapshot = await reporter.snapshot({ prefix: 'account/' });
    counts.longestOpeningMs = Math.max(counts.longestOpeningMs, time.monoMs() - startMs);
    const balances = await Array.fromAsync(snapshot.scan(), (record) => Number(record.text()));
    expect([balances.length, balances.reduce((sum, each) => sum + each)]).toEqual([ACCOUNTS.length, 0]);
    counts.snapshots++;
  };
  const operate = async (): Promise<void> => {
    while (counts.points === 0) await sleep(50);
    await admin.join({ 3: STORES, 4: STORES });
    while (isMoving()) await sleep(50);
    await admin.backup({ to: memoryStore() });
    const { points } = counts;
    while (counts.points < points + 4) await sleep(50);
    stop.abort();
  };
  await runInSteps(
    async () => {
      await db.putMany(ACCOUNTS.map((key) => [key, '0']));
      const startMs = time.monoMs();
      await Promise.all([
        archiver.admin.follow({
          to: memoryStore(),
          every: 1_000,
          signal: stop.signal,
          onEvent: ({ event }) => {
            if (event === 'point') counts.points++;
          },
        }),
        operate(),
        ...Array.from({ length: WRITERS }, () => repeat(transfer)),
        hasSnapshots && repeat(report),
      ]);
      counts.ms = time.monoMs() - startMs;
    },
    (ms) => time.advance(ms / 10),
  );
  return { ...counts, rate: counts.transfers / counts.ms };
}

test('snapshots, an archiver, a backup and a rebalancing all finish, and writers keep 90% of their rate', {
  tags: 'release',
}, async () => {
  const [without, beside] = [await run(false), await run(true)];
  expect(beside.snapshots).toBeGreaterThan(10);
  expect(beside.rate / without.rate).toBeGreaterThan(0.9);
  expect(beside.longestOpeningMs).toBeLessThan(2_000);
});

test('snapshots open during a rebalancing in which some shard is always frozen', () =>
  withKeys(
    async (db, cluster) => {
      for (const store of cluster.stores) store.diskMs = 5;
      cluster.delayMs = (from, to) => (/app/.test(from + to) ? 0.3 : 20);
      await db.admin.join({ 3: STORES, 4: STORES });
      cluster.until(() => [3, 4].every((gid) => cluster.config.shards.some(({ owner }) => owner === gid)));
      for (let left = 3; left > 0; left--) {
        await using snapshot = await db.snapshot({ prefix: 'a/' });
        await expectAll(snapshot);
        cluster.run(150);
      }
      expect(cluster.config.shards.some(({ intent }) => intent !== undefined)).toBe(true);
    },
    { shardCount: 1_024 },
  ));
