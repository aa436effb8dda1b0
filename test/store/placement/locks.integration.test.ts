import { must } from '@flotilla/base';
import { openBackup } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { adminCall } from '../../../packages/client/src/calls/admin-call.ts';
import { type Site, type SiteOptions, Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

const COMMAND = 'flotilla placement --prefix eu/ --regions eu';
const BOUNDS_WITHOUT_LOCKS = ['eu/', 'eu0', 'flotilla/request/eu/', 'flotilla/request/eu0'];
const NAMED = ['flotilla/lock/eu/job', 'flotilla/election/eu/boss'];

/** Group 1 is on s1 in us, and has all shards. Group 2 is on s2, and confined to eu. */
function addSite(sites: Sites, options: SiteOptions = {}): Site {
  const regions = { us: ['s1'], eu: ['s2'] };
  return sites.add({ layout: 'range', stores: 2, replicas: 1, groups: 1, regions, ...options });
}

async function addPool(sites: Sites, { db, cluster }: Site): Promise<void> {
  await sites.until(() => cluster.newestConfig()?.stores.every(({ region }) => region));
  await db.admin.setPlacement(2, { regions: ['eu'] });
  await db.admin.join({ 2: ['s2'] });
  await sites.sleep(1_000);
}

function withSites<const T extends readonly SiteOptions[]>(
  options: T,
  program: (sites: Sites, ...added: { [K in keyof T]: Site }) => Promise<void>,
): Promise<void> {
  const sites = new Sites();
  const added = options.map((each) => addSite(sites, each));
  return sites.run(async () => {
    for (const site of added) await addPool(sites, site);
    await program(sites, ...(added as { [K in keyof T]: Site }));
  });
}

/** Sets a rule that does not cover locks, as version 0.6.0 stored it. */
async function placeWithoutLocks({ db, cluster }: Site): Promise<void> {
  for (const key of BOUNDS_WITHOUT_LOCKS) await db.admin.splitAt(key);
  const { core } = cluster.addClient(`c${cluster.clients.length}`);
  const params = { requestId: core.requestId(), plan: false, prefix: 'eu/', regions: ['eu'] };
  await adminCall(core, 'placePrefix', params, {});
}

async function placed(sites: Sites, { db }: Site): Promise<void> {
  await sites.sleep(4_000);
  expect((await db.admin.placedPrefixes()).prefixes).toMatchObject([{ groups: [2], obstacle: undefined }]);
}

function groupsOf({ db }: Site, keys = NAMED): Promise<number[]> {
  return Promise.all(keys.map(async (key) => (await db.admin.where(key)).gid));
}

async function finding({ db }: Site): Promise<{ next: string; command: string } | undefined> {
  return (await db.admin.status()).problems.find(({ what }) => what.includes('locks and elections'));
}

test('an earlier rule is extended while a lock is held and waiters are queued, and can then be removed', () =>
  withSites([{}], async (sites, site) => {
    const { db } = site;
    await placeWithoutLocks(site);
    await placed(sites, site);
    expect(await groupsOf(site)).toEqual([1, 1]);
    expect(await finding(site)).toMatchObject({ command: COMMAND });

    const held = await db.lock('eu/job', { ttl: 60_000 });
    const leader = await db.election('eu/boss').campaign('me', { ttl: 60_000 });
    const grants: [waiter: number, token: number][] = [];
    const waiters: Promise<unknown>[] = [];
    for (const waiter of [0, 1, 2]) {
      const waiting = site.connect().lock('eu/job', { ttl: 60_000 });
      waiters.push(
        waiting.then((lock) => {
          grants.push([waiter, lock.token]);
          return lock.release();
        }),
      );
      await sites.sleep(200);
    }
    await db.admin.placePrefix('eu/', ['eu']);
    await placed(sites, site);
    expect(await groupsOf(site)).toEqual([2, 2]);
    expect(await finding(site)).toBeUndefined();
    expect([held.signal.aborted, leader.signal.aborted, grants]).toEqual([false, false, []]);
    await held.release();
    await Promise.all(waiters);
    expect(grants.map(([waiter]) => waiter)).toEqual([0, 1, 2]);
    const tokens = [held.token, ...grants.map(([, token]) => token)];
    expect([...new Set(tokens)].sort((left, right) => left - right)).toEqual(tokens);

    const { shard } = await db.admin.where(must(NAMED[0], 'a key'));
    await expect(db.admin.move(shard, 1)).rejects.toThrow('must stay in eu');
    await db.admin.placePrefix('eu/', undefined);
    expect((await db.admin.move(shard, 1)).changed).toBe(true);
  }));

test('in the hash layout, the tag keeps them in the shard of the prefix', () =>
  withSites([{ layout: 'hash' }], async (sites, site) => {
    await site.db.admin.placePrefix('{eu}/', ['eu']);
    await placed(sites, site);
    expect(await groupsOf(site, ['flotilla/lock/{eu}/job', 'flotilla/election/{eu}/boss'])).toEqual([2, 2]);
    expect(await finding(site)).toBeUndefined();
  }));

test('a rule that cannot cover them is set without them, and says why', () =>
  withSites([{}], async (_, site) => {
    const { admin } = site.db;
    await admin.spread('flotilla/lock/', { shards: 2 });
    const { length } = (await admin.config()).shards;
    expect((await admin.placePrefix('eu/', ['eu'])).message).toContain('db.namespace');
    expect((await admin.config()).shards).toHaveLength(length + 4);
    expect(await finding(site)).toMatchObject({ command: '', next: expect.stringContaining('db.namespace') });
  }));

test.for([true, false])('a restore asks for the rule of its backup, which covers locks: %s', (coversLocks) =>
  withSites([{}, {}], async (sites, source, target) => {
    await (coversLocks ? source.db.admin.placePrefix('eu/', ['eu']) : placeWithoutLocks(source));
    await source.db.putMany({ 'eu/a': '1', 'us/a': '2' });
    const { id } = await source.db.admin.backup({ to: source.store });
    const from = await openBackup(source.store, id);
    expect(from.prefixPlacements).toStrictEqual([{ prefix: 'eu/', regions: ['eu'] }]);
    const what = `"eu/" in eu${coversLocks ? ' with its locks and elections' : ''}, and .*\\n  ${COMMAND}$`;
    const refusal = { reason: 'placement-missing', message: expect.stringMatching(what) };
    await expect(target.db.admin.restore({ from })).rejects.toMatchObject(refusal);
    // The restore has already chosen the groups by the rule.
    const { message, plan } = await target.db.admin.placePrefix('eu/', ['eu']);
    expect([plan?.count, message.includes('once the restore has finished')]).toEqual([0, !coversLocks]);
    await target.db.admin.restore({ from });
    expect(await target.values()).toEqual({ 'eu/a': '1', 'us/a': '2' });
    expect(await groupsOf(target)).toEqual(coversLocks ? [2, 2] : [1, 1]);
    await target.db.admin.placePrefix('eu/', ['eu']);
    await placed(sites, target);
    expect(await groupsOf(target)).toEqual([2, 2]);
  }),
);

test('a standby stops until it has extended its rule like the primary', () =>
  withSites([{}, {}], async (sites, primary, standby) => {
    await placeWithoutLocks(primary);
    primary.archive();
    const first = await primary.pointAfter({ 'eu/a': '1' });
    await expect(standby.follow(primary).ended).rejects.toThrow(COMMAND);
    await standby.db.admin.placePrefix('eu/', ['eu']);
    standby.follow(primary);
    await standby.reach(first);
    expect(await finding(standby)).toMatchObject({
      command: '',
      next: expect.stringContaining('on the primary'),
    });

    await primary.db.admin.placePrefix('eu/', ['eu']);
    await primary.db.election('eu/boss').campaign('me', { ttl: 60_000 });
    const last = await primary.pointAfter({ 'eu/a': '2' });
    await sites.until(() => standby.marker?.problem?.message.includes('with its locks and elections'));
    expect(await finding(standby)).toMatchObject({ command: COMMAND });
    await standby.db.admin.placePrefix('eu/', ['eu']);
    await standby.reach(last);
    await placed(sites, standby);
    expect(await groupsOf(standby)).toEqual([2, 2]);
  }));

test('a promotion asks for a new rule only once, after the splits for its locks', () =>
  withSites([{}, {}], async (sites, primary, standby) => {
    for (const key of BOUNDS_WITHOUT_LOCKS) await primary.db.admin.splitAt(key);
    const archiver = primary.archive();
    const follower = standby.follow(primary);
    await standby.reach(await primary.pointAfter({ 'eu/a': '1' }));
    await Promise.all([follower.stop(), archiver.stop()]);
    // One point brings both the splits and the rule.
    await primary.db.admin.placePrefix('eu/', ['eu']);
    primary.archive();
    await primary.pointAfter({ 'eu/a': '2' });
    await expect(standby.promote(primary, { acceptLoss: true })).rejects.toThrow(COMMAND);
    await standby.db.admin.placePrefix('eu/', ['eu']);
    await placed(sites, standby);
    await standby.promote(primary, { acceptLoss: true });
    expect([await standby.values(), await groupsOf(standby)]).toEqual([{ 'eu/a': '2' }, [2, 2]]);
  }));
