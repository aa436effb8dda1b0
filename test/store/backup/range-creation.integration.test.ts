import { must, utf8Encode } from '@flotilla/base';
import { openBackup, type RestoreSource } from '@flotilla/client';
import type { ClusterConfig } from '@flotilla/wire';
import { keyRule } from '@flotilla/wire/internal/extent';
import { newRanges } from '@flotilla/wire/internal/range-creation';
import { afterEach, expect, test, vi } from 'vitest';
import { adminCall } from '../../../packages/client/src/calls/admin-call.ts';
import { type Site, type SiteOptions, Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

const BOUNDARIES = ['m', 'g', 't', 'c', 'w'];
/** Two ranges hold nearly all bytes. Dealing out the shards in turn would give both to one group. */
const VALUES = {
  a: '1',
  d: '2',
  h: 'x'.repeat(20_000),
  n: '3',
  'u/1': '4',
  x: '5',
  'c/1': 'y'.repeat(20_000),
};

interface Scene {
  readonly sites: Sites;
  readonly from: RestoreSource;
  readonly add: (options?: SiteOptions) => Site;
}

function withBackup(program: (scene: Scene) => Promise<void>): Promise<void> {
  const sites = new Sites();
  const add = (options: SiteOptions = {}): Site => sites.add({ layout: 'range', ...options });
  const source = add();
  return sites.run(async () => {
    const { db, store } = source;
    await db.putMany(VALUES);
    for (const key of BOUNDARIES) await db.admin.splitAt(key);
    await db.admin.spread('u/', { shards: 2 });
    const from = await openBackup(store, (await db.admin.backup({ to: store })).id);
    sites.destroy(source);
    await program({ sites, from, add });
  });
}

function configOf({ cluster }: Site): ClusterConfig {
  return must(cluster.newestConfig(), 'a config');
}

async function expectRestored(target: Site, from: RestoreSource): Promise<void> {
  expect(configOf(target).origins).toEqual(from.origins);
  expect(await target.values()).toEqual(VALUES);
}

test('one config creates all ranges, and divides their bytes among the groups', () =>
  withBackup(async ({ from, add }) => {
    const target = add();
    const { db } = target;
    const { number } = configOf(target);
    expect(await db.admin.restore({ from })).toMatchObject({ changed: true, resumed: false });
    // Each of the two groups adds its report.
    expect(configOf(target).number).toBe(number + 3);
    await expectRestored(target, from);
    expect((await db.admin.where('h')).gid).not.toBe((await db.admin.where('c/1')).gid);
    await db.admin.splitAt('b');
    await db.admin.move(0, 2);
    await db.put('b', '6');
    expect(await target.values()).toEqual({ ...VALUES, b: '6' });
  }));

test('an empty spread range uses all groups, although they differ in size', () => {
  const sites = new Sites();
  const [source, target] = [sites.add({ layout: 'range' }), sites.add({ layout: 'range' })];
  return sites.run(async () => {
    const { db, store } = source;
    await db.put('a', 'x'.repeat(20_000));
    await db.admin.spread('u/', { shards: 8 });
    await target.db.admin.restore({
      from: await openBackup(store, (await db.admin.backup({ to: store })).id),
    });
    const spread = (await target.db.admin.shards()).filter(({ modulus }) => modulus > 1);
    expect(spread.map(({ gid }) => gid).sort()).toEqual([1, 1, 1, 1, 2, 2, 2, 2]);
  });
});

test('clients wait from before the ranges are created', () =>
  withBackup(async ({ from, add }) => {
    const target = add();
    const client = target.connect();
    await client.get('x');
    let calls: Promise<unknown> | undefined;
    const onProgress = (): void => {
      calls ??= Promise.all([client.get('x').then((record) => record?.text()), client.increment('n')]);
    };
    await target.db.admin.restore({ from, onProgress });
    expect(await calls).toMatchObject(['5', { value: 4 }]);
  }));

test('a restore resumes after its command is killed at any request', () =>
  withBackup(async ({ sites, from, add }) => {
    // The later requests are those of any restore.
    for (let step = 2; step <= 16; step++) {
      const target = add();
      await target.killedAt(step, ({ admin }) => admin.restore({ from }));
      await sites.sleep(300);
      await target.db.admin.restore({ from });
      await expectRestored(target, from);
      sites.destroy(target);
    }
  }));

test.for([
  ['before any group has its ranges', 2],
  ['between the reports of the groups', 1],
] as const)('a restore survives a power cut %s', ([, pending]) =>
  withBackup(async ({ sites, from, add }) => {
    const target = add({ stores: 3 });
    const { world, stores } = target.cluster;
    const restore = target.db.admin.restore({ from, timeout: 30_000 });
    let isCut = false;
    const watch = (): void => {
      isCut = configOf(target).extensions?.rangeCreation?.pending.length === pending;
      if (isCut) for (const store of stores) store.powerCut();
      else world.time.set(0.01, watch);
    };
    watch();
    await sites.until(() => isCut);
    for (const store of stores) store.start();
    await restore;
    await expectRestored(target, from);
  }),
);

test('a target may have the first splits of the backup, in any groups', () =>
  withBackup(async ({ from, add }) => {
    const target = add();
    for (const key of BOUNDARIES.slice(0, 2)) await target.db.admin.splitAt(key);
    await target.db.admin.move(1, 2);
    await target.db.admin.restore({ from });
    await expectRestored(target, from);
  }));

test('a request for a cluster that has data changes nothing', () => {
  const sites = new Sites();
  const site = sites.add({ layout: 'range' });
  return sites.run(async () => {
    await site.db.put('z', '1');
    const { core } = site.cluster.addClient('mistaken');
    const { number } = configOf(site);
    const ranges = newRanges.encode({
      origins: [{ parent: 0, rule: keyRule(utf8Encode('m')) }],
      owners: [2],
    });
    const params = { requestId: core.requestId(), ifConfig: number, backupId: 'b', ranges };
    await expect(adminCall(core, 'createRanges', params, {})).rejects.toThrow('not empty');
    expect([configOf(site).number, await site.values()]).toEqual([number, { z: '1' }]);
  });
});

test('a standby creates the ranges of its first point at once', () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add({ layout: 'range' }), sites.add({ layout: 'range' })];
  return sites.run(async () => {
    for (const key of BOUNDARIES) await primary.db.admin.splitAt(key);
    primary.archive();
    const first = await primary.pointAfter(VALUES);
    const { number } = configOf(standby);
    standby.follow(primary);
    await standby.reach(first);
    // The fourth records the role.
    expect(configOf(standby).number).toBe(number + 4);
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual(VALUES);
  });
});
