// @module-tag release
import { must, utf8Decode, utf8Encode } from '@flotilla/base';
import { countChanges, openBackup, type RestoreSource, readBackupPrefix } from '@flotilla/client';
import { backupIds } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { readPointFile } from '../../../packages/client/src/admin/backup/points/point-file.ts';
import { type Site, Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

type Values = Record<string, string>;

const range = { layout: 'range' } as const;
const ACCOUNTS = 256;
const CALLERS = [0, 1];

function account(number: number): string {
  return `account/${String(number % ACCOUNTS).padStart(3, '0')}`;
}

function accounts(value: string, count = 40): Values {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [account(at), value]));
}

/** The increments of a caller's transfer. They include its counter, so the counters determine all balances. */
function transfer(caller: number, number: number): [key: string, by: number][] {
  return [
    [account(37 * number + caller), -1 - number],
    [account(37 * number + 100), 1 + number],
    [`count/${caller}`, 1],
  ];
}

function stateWithCountersOf(found: Values): Values {
  const values: Values = {};
  for (const caller of CALLERS)
    for (let number = 0; number < Number(found[`count/${caller}`] ?? 0); number++)
      for (const [key, by] of transfer(caller, number)) values[key] = String(Number(values[key] ?? 0) + by);
  return values;
}

async function valuesOf(source: RestoreSource, prefix = ''): Promise<Values> {
  const values: Values = {};
  await readBackupPrefix(source, [utf8Encode(prefix)], async (records) => {
    for (const { key, value } of records) values[utf8Decode(key)] = utf8Decode(value);
  });
  return values;
}

async function backUp({ db, store }: Site, base?: string): Promise<RestoreSource> {
  return openBackup(store, (await db.admin.backup({ to: store, base })).id);
}

function shardCount({ cluster }: Site): number {
  return must(cluster.newestConfig(), 'a config').shards.length;
}

test('every point across 200 splits is exact, and an early cursor misses nothing', {
  tags: 'release',
}, async () => {
  const sites = new Sites();
  const site = sites.add(range);
  const { db, store, points } = site;
  await sites.run(async () => {
    const watching = new AbortController();
    const cursor = await db.watch({ prefix: 'account/', signal: watching.signal }).ready;
    watching.abort();
    const archiver = site.archive({ every: 500 });
    await sites.until(() => points.length > 0);
    let [isBusy, transfers] = [true, 0];
    const callers = CALLERS.map(async (caller) => {
      const own = site.connect();
      for (let number = 0; isBusy; number++, transfers++, await sites.sleep(30))
        await own.transaction(async (tx) => {
          for (const [key, by] of transfer(caller, number)) tx.increment(key, by);
        });
    });
    // Descending keys exhaust the depth of a number, and ascending keys make a long chain of parents.
    for (let at = 255; at > 215; at--) await db.admin.splitAt(account(at));
    await db.admin.spread('account/19', { shards: 4 });
    for (let at = 1; shardCount(site) <= 200; at++) await db.admin.splitAt(account(at));
    isBusy = false;
    await Promise.all(callers);
    await sites.sleep(2_000);
    await archiver.stop();
    expect(await backupIds(store)).toHaveLength(1);

    const newShards: number[] = [];
    for (const id of points) {
      const values = await valuesOf(await site.open(id));
      expect(values).toEqual(stateWithCountersOf(values));
      newShards.push(must((await readPointFile(store, id)).newOrigins, 'origins').length);
    }
    // Each boundary is stored once, and the splits have not kept the archiver waiting.
    expect(newShards.reduce((sum, count) => sum + count)).toBe(200);
    expect(Math.max(...newShards)).toBeLessThan(50);

    const last = must(points.at(-1), 'a point');
    const final = await site.values();
    const restored = await site.restored(last);
    expect(await restored.values()).toEqual(final);
    expect(restored.cluster.newestConfig()?.origins).toEqual(site.cluster.newestConfig()?.origins);
    const options = { prefix: utf8Encode('account/'), isWanted: () => true, onBlock: () => {} };
    const counts = await Array.fromAsync(countChanges(store, last, options));
    expect(counts.reduce((sum, { writes }) => sum + writes, 0)).toBe(2 * transfers);

    const [watched, events] = [{} as Values, new Set<string>()];
    for await (const { key, version, value } of site
      .connect()
      .watch({ prefix: 'account/', cursor, signal: sites.timeout() })) {
      watched[key] = utf8Decode(must(value, 'a value'));
      if (events.add(`${key} ${version}`).size === 2 * transfers) break;
    }
    expect(final).toMatchObject(watched);
  });
});

test('an archiver starts, restarts and stores points while a split copies', async () => {
  const sites = new Sites();
  const site = sites.add(range);
  const { db, cluster } = site;
  const values = accounts('x'.repeat(20_000));
  await sites.run(async () => {
    await db.putMany(values);
    await db.admin.policy({ moveBytesPerSecond: 100_000 });
    const split = db.admin.splitAt(account(20));
    await sites.sleep(300);
    const archiver = site.archive();
    await site.pointAfter({ a: '1' });
    await archiver.stop();
    site.archive();
    const during = await site.pointAfter({ z: '2' });
    expect(cluster.newestConfig()?.extensions?.split).toBeDefined();
    await split;
    const after = await site.pointAfter({ z: '3' });
    expect(await valuesOf(await site.open(during))).toEqual({ ...values, a: '1', z: '2' });
    expect(await valuesOf(await site.open(after))).toEqual({ ...values, a: '1', z: '3' });
    expect(site.backups).toHaveLength(1);
  });
});

test('incremental backups continue between consecutive splits', async () => {
  const sites = new Sites();
  const site = sites.add(range);
  const { db } = site;
  await sites.run(async () => {
    await db.putMany(accounts('base'));
    let source = await backUp(site);
    let isBusy = true;
    const splits = (async () => {
      for (let at = 1; isBusy; at++) await db.admin.splitAt(account(3 * at));
    })();
    for (let round = 1; round <= 4; round++) {
      await sites.until(() => shardCount(site) > source.shardCount + 1);
      await db.put(account(9 * round), 'changed');
      await db.delete(account(7 * round));
      source = await backUp(site, source.backupId);
      expect(await valuesOf(source)).toEqual(await site.values());
    }
    isBusy = false;
    await splits;
    expect(await valuesOf(source, account(18))).toEqual({ [account(18)]: 'changed' });
  });
});

/** Runs a program with a backup of six ranges. */
function withBackup(program: (sites: Sites, from: RestoreSource) => Promise<void>): Promise<void> {
  const sites = new Sites();
  const site = sites.add(range);
  return sites.run(async () => {
    await site.db.putMany(accounts('x'.repeat(1_000)));
    for (const at of [4, 2, 1, 3, 5]) await site.db.admin.splitAt(account(at));
    const from = await backUp(site);
    sites.destroy(site);
    await program(sites, from);
  });
}

test('an interrupted restore resumes, and its cluster splits by itself only afterwards', () =>
  withBackup(async (sites, from) => {
    const target = sites.add(range);
    await target.db.admin.policy({ splitBytes: 4_096 });
    for (let step = 1; !(await target.killedAt(step, ({ admin }) => admin.restore({ from }))); step += 3) {
      await sites.sleep(3_000);
      expect(shardCount(target)).toBeLessThanOrEqual(from.shardCount);
    }
    expect(new Set(target.cluster.newestConfig()?.shards.map(({ owner }) => owner)).size).toBe(2);
    await sites.until(() => shardCount(target) > from.shardCount);
    expect(await target.values()).toEqual(await valuesOf(from));
    await expect(target.db.admin.restore({ from })).rejects.toMatchObject({ reason: 'already-restored' });
  }));

test('a restore refuses an unsuitable cluster before it splits anything', () =>
  withBackup(async (sites, from) => {
    const [hashed, used, split] = [sites.add({ shards: 6 }), sites.add(range), sites.add(range)];
    await used.db.put('z', '1');
    await split.db.admin.splitAt('m');
    for (const [target, source, reason, advice] of [
      [hashed, from, 'layout', '--layout range'],
      [split, await backUp(hashed), 'layout', 'start a new cluster, and'],
      [used, from, 'not-empty', 'check the endpoints'],
      [split, from, 'other-splits', 'before you split'],
    ] as const) {
      const message = expect.stringContaining(advice);
      await expect(target.db.admin.restore({ from: source })).rejects.toMatchObject({ reason, message });
    }
    expect([used, split].map(shardCount)).toEqual([1, 2]);
  }));

test('sites switch there and back while their primary splits by itself', async () => {
  const sites = new Sites();
  let primary = sites.add(range);
  const values: Values = {};
  await sites.run(async () => {
    await primary.db.admin.policy({ splitBytes: 4_096 });
    for (const count of [40, 80]) {
      const standby = sites.add(range);
      await standby.db.admin.policy({ splitBytes: 1_024 });
      const archiver = primary.archive();
      const follower = standby.follow(primary);
      await standby.reach(await primary.pointAfter(Object.assign(values, { round: `${count}` })));
      const before = shardCount(standby);
      // Slow copies keep a split open at the demotion.
      await primary.db.admin.policy({ moveBytesPerSecond: 100_000 });
      await primary.db.putMany(Object.assign(values, accounts('x'.repeat(5_000), count)));
      await sites.until(
        () => shardCount(standby) > before && primary.cluster.newestConfig()?.extensions?.split,
      );
      await primary.demote();
      await sites.sleep(15_000);
      expect(standby.cluster.newestConfig()?.origins).toEqual(primary.cluster.newestConfig()?.origins);
      expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
      await Promise.all([follower.ended, archiver.stop()]);
      expect(await standby.values()).toEqual(values);
      sites.destroy(primary);
      primary = standby;
    }
  });
});

test('a standby repeats a split that precedes the journals of a new backup', async () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add(range), sites.add(range)];
  await sites.run(async () => {
    const archiver = primary.archive();
    const follower = standby.follow(primary);
    await standby.reach(await primary.pointAfter({ a: '1', z: '1' }));
    await follower.stop();
    await primary.db.admin.splitAt('m');
    await sites.sleep(3_000);
    await archiver.stop();
    await primary.db.putMany({ a: '2', z: '2' });
    primary.archive({ fullEvery: 3_000 });
    await sites.until(() => primary.backups.length === 2);
    await primary.store.deleteDirectory(must(primary.backups[0], 'a backup'));
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual({ a: '2', z: '2' });
  });
});

test('a standby divides its new shards among its groups', async () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add(range), sites.add(range)];
  await sites.run(async () => {
    primary.archive();
    standby.follow(primary);
    await standby.reach(await primary.pointAfter(accounts('old')));
    for (const at of [10, 20, 30]) await primary.db.admin.splitAt(account(at));
    await standby.reach(await primary.pointAfter(accounts('new')));
    // A half moves once its load has been measured.
    await sites.sleep(15_000);
    const { shards } = await standby.db.admin.config();
    expect(shards.map(({ owner }) => owner).sort()).toEqual([1, 1, 2, 2]);
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual(accounts('new'));
  });
});

test('a demotion does not wait for the copy of an open split', async () => {
  const sites = new Sites();
  const site = sites.add(range);
  await sites.run(async () => {
    site.archive();
    await site.pointAfter(accounts('x'.repeat(40_000)));
    await site.db.admin.policy({ splitBytes: 1e6, moveBytesPerSecond: 100_000 });
    await sites.until(() => site.cluster.newestConfig()?.extensions?.split);
    await site.demote();
    expect(site.cluster.newestConfig()?.extensions?.split).toBeUndefined();
    expect(shardCount(site)).toBe(1);
  });
});
