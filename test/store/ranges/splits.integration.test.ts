import { must, utf8Decode, utf8Encode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { hostTuning } from '@flotilla/host';
import { keyRule } from '@flotilla/wire/internal/extent';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { expect, test } from 'vitest';
import { repeatSplits } from '../../../packages/client/src/admin/splits/run-splits.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

const KEYS = Array.from({ length: 40 }, (_, at) => `k${10 + at}`);
const VALUE = 'x'.repeat(10_000);

/** Group 1 is on s4 and has the only shard. Group 2 is on s5. */
function scenario(title: string, program: (cluster: ClusterFixture, db: Db) => Promise<void>): void {
  test(title, () =>
    ClusterFixture.start({ layout: 'range', count: 5, groups: [['s4'], ['s5']] }).drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.policy({ auto: false, autoSplit: false });
      await program(cluster, db);
      expect(cluster.fatal()).toEqual([]);
    }),
  );
}

/** Opens a split of shard 0 that takes seconds. */
async function startSlowSplit(cluster: ClusterFixture, db: Db): Promise<void> {
  await db.putMany(KEYS.map((key) => [key, VALUE] as const));
  await db.admin.policy({ moveBytesPerSecond: 100_000 });
  const depth = shardMapOf(cluster.config).depthOf(0);
  cluster.admin('splitShard', { requestId: 'slow', shard: 0, depth, rule: keyRule(utf8Encode('k30')) });
  cluster.until(() => cluster.shardOf(1, 0)?.split !== undefined);
}

/** Lets the group switch to the halves, but not report it. */
function switchUnreported(cluster: ClusterFixture): void {
  cluster.block(/s4/, /s[1235]/);
  cluster.until(() => cluster.shardOf(1, 0)?.split === undefined);
}

function starts({ config }: ClusterFixture): string[] {
  const map = shardMapOf(config);
  return map.covering().map(({ shard }) => utf8Decode(map.extent(shard).from));
}

const owners = ({ config }: ClusterFixture): number[] => config.shards.map(({ owner }) => owner);

scenario('small splits wait for no tick, and another cluster can repeat them', async (cluster, db) => {
  const startMs = cluster.time.monoMs();
  for (const key of KEYS.toReversed()) await db.admin.splitAt(key);
  expect((cluster.time.monoMs() - startMs) / KEYS.length).toBeLessThan(25);
  expect(starts(cluster)).toEqual(['', ...KEYS]);
  // Two numbers have reached the greatest depth.
  expect(await db.admin.splitAt('k10')).toMatchObject({ changed: false, shardCount: 43 });

  const origins = must(cluster.config.origins, 'origins');
  await ClusterFixture.start({ layout: 'range', count: 1, groups: [['s1']] }).drive(async (other) => {
    const { admin } = await other.connect();
    await repeatSplits(admin, origins);
    expect(other.config.origins).toEqual(origins);
    await expect(repeatSplits(admin, origins.slice(1))).rejects.toMatchObject({ reason: 'other-splits' });
  });
});

scenario('spread hashes both ends of a prefix, beside other splits', async (cluster, db) => {
  for (const key of ['e/3', 'e/5']) await db.admin.splitAt(key);
  const progress = new Set<string>();
  await Promise.all([
    db.admin.spread('e/', { shards: 4, onProgress: ({ done, total }) => progress.add(`${done}/${total}`) }),
    db.admin.splitAt('x'),
  ]);
  expect(starts(cluster)).toEqual(['', 'e/', 'e/', 'e/', 'e/', 'e/3', 'e/5', 'e/5', 'e/5', 'e/5', 'e0', 'x']);
  expect([...progress]).toEqual(Array.from({ length: 8 }, (_, done) => `${done}/8`));
  expect(await db.admin.spread('e/', { shards: 2 })).toMatchObject({ changed: false });
  expect(await db.admin.spread('e/', { shards: 8 })).toMatchObject({ shardCount: 20 });
  await expect(db.admin.splitAt('e/7')).rejects.toThrow('its range is hashed');
});

scenario('invalid arguments change nothing', async (cluster, { admin }) => {
  for (const call of [
    () => admin.splitAt(''),
    () => admin.splitAt('x'.repeat(257)),
    () => admin.splitAt('{tag}x'),
    () => admin.splitAt('x', { plan: true } as never),
    () => admin.spread('{tag}', { shards: 2 }),
    () => admin.spread('x', undefined as never),
    ...[1, 3, 4_096].map((shards) => () => admin.spread('x', { shards })),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'FLOTILLA_INVALID_ARGUMENT' });
  expect(await admin.cancelSplit()).toMatchObject({ changed: false });
  expect(starts(cluster)).toEqual(['']);
});

test('a hash cluster refuses splits', () =>
  new ClusterFixture({ count: 1 }).serving().drive(async (cluster) => {
    const { admin } = await cluster.connect();
    await expect(admin.splitAt('x')).rejects.toMatchObject({ reason: 'wrong-layout' });
    await expect(admin.spread('x', { shards: 2 })).rejects.toMatchObject({ reason: 'wrong-layout' });
  }));

scenario('a cancelled split leaves its number to the next one', async (cluster, db) => {
  await startSlowSplit(cluster, db);
  await db.admin.cancelSplit();
  await db.admin.policy({ moveBytesPerSecond: 0 });
  await db.admin.splitAt('k20');
  expect(starts(cluster)).toEqual(['', 'k20']);
  expect([0, 1].map((shard) => cluster.shardOf(1, shard)?.recordCount)).toEqual([10, 30]);
});

/** Starts a slow `splitAt`, and disturbs its split. Returns its result or error. */
async function disturbedSplit(db: Db, disturb: () => unknown): Promise<unknown> {
  await db.putMany(KEYS.map((key) => [key, VALUE] as const));
  await db.admin.policy({ moveBytesPerSecond: 50_000 });
  let outcome: Promise<unknown> | undefined;
  await new Promise((onProgress) => {
    outcome = db.admin.splitAt('k30', { onProgress }).catch((error: unknown) => error);
  });
  await disturb();
  return outcome;
}

scenario('a cancellation ends the call that waits for the split', async (cluster, db) => {
  expect(await disturbedSplit(db, () => db.admin.cancelSplit())).toMatchObject({ reason: 'split-cancelled' });
  expect([starts(cluster), cluster.config.extensions?.split]).toEqual([[''], undefined]);
  expect(await db.admin.splitAt('k30')).toMatchObject({ shardCount: 2 });
});

scenario('a call repeats the split that a move has cancelled', async (cluster, db) => {
  expect(await disturbedSplit(db, () => db.admin.move(0, 2))).toMatchObject({ shardCount: 2 });
  expect(owners(cluster)).toEqual([2, 2]);
});

scenario('a call names the full disk that has cancelled its split', async (cluster, db) => {
  await db.admin.policy({ autoSplit: true });
  const fill = () => {
    cluster.store('s4').freeBytes = hostTuning.diskFullBytes - 1;
  };
  expect(await disturbedSplit(db, fill)).toMatchObject({ reason: 'no-space' });
});

scenario('another shard moves during a split, which survives a restart', async (cluster, db) => {
  await db.admin.splitAt('x');
  await startSlowSplit(cluster, db);
  await db.admin.move(1, 2);
  cluster.settled();
  expect(cluster.config.extensions?.split?.cancelling).toBe(false);
  cluster.store('s4').crash();
  cluster.store('s4').start();
  cluster.until(() => cluster.config.extensions?.split === undefined);
  expect(owners(cluster)).toEqual([1, 2, 1]);
  expect(await db.count()).toBe(KEYS.length);
});

scenario('a split on a full disk does not block the move of its shard', async (cluster, db) => {
  await startSlowSplit(cluster, db);
  cluster.store('s4').freeBytes = hostTuning.diskFullBytes - 1;
  cluster.run(2_000);
  await db.admin.move(0, 2);
  cluster.settled();
  expect(owners(cluster)).toEqual([2]);
  expect(await db.count()).toBe(KEYS.length);
  cluster.store('s5').freeBytes = hostTuning.diskLowBytes;
  cluster.run(3_000);
  await expect(db.admin.splitAt('k20')).rejects.toMatchObject({ reason: 'no-space' });
});

scenario('both halves leave a group if the cancellation is too late', async (cluster, db) => {
  await startSlowSplit(cluster, db);
  switchUnreported(cluster);
  cluster.admin('leave', { requestId: 'leave', plan: false, gids: [1] });
  cluster.unblock();
  cluster.settled();
  expect([owners(cluster), cluster.config.groups.length]).toEqual([[2, 2], 1]);
  expect(await db.count()).toBe(KEYS.length);
});

scenario('transactions finish in a shard that the controller has not published', async (cluster, db) => {
  await db.admin.splitAt('x');
  await db.admin.move(1, 2);
  cluster.settled();
  await startSlowSplit(cluster, db);
  for (const id of ['s2', 's3']) cluster.store(id).crash();
  cluster.until(() => cluster.shardOf(1, 0)?.split === undefined);
  const keys = ['k40', 'k20', 'y'];
  await db.atomic({ writes: keys.map((key) => ({ type: 'put', key, value: 'v' })) });
  const intents = (gid: number) => cluster.dataGroup(cluster.leader(gid), gid)?.transactions.open().intents;
  cluster.until(() => [1, 2].every((gid) => intents(gid)?.length === 0));
  expect(keys.map((key) => cluster.get(key))).toEqual(['v', 'v', 'v']);
  expect(owners(cluster)).toEqual([1, 2]);
});

scenario('no log contains a boundary', async (cluster, db) => {
  await db.admin.splitAt('secret');
  expect(cluster.lines('audit')).toContainEqual(
    expect.objectContaining({ action: 'splitShard', result: 'ok' }),
  );
  expect(cluster.stores.flatMap(({ events }) => events).join()).not.toMatch(/secret|736563/);
});

scenario('a requested split precedes the automatic ones that are due', async (cluster, db) => {
  await db.putMany(KEYS.map((key) => [key, VALUE] as const));
  await db.admin.policy({ autoSplit: true, splitBytes: 1_024, moveBytesPerSecond: 100_000 });
  cluster.until(() => cluster.config.extensions?.split !== undefined);
  expect(await db.admin.spread('x', { shards: 4 })).toMatchObject({ shardCount: 7 });
  cluster.until(() => cluster.config.shards.length > 7);
});
