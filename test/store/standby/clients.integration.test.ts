import type { Watch } from '@flotilla/client';
import { takeOverFrom, undoDemotion } from '@flotilla/client/internal/standby';
import type { Credential } from '@flotilla/ports';
import { afterEach, expect, test, vi } from 'vitest';
import { credentialOf, OPERATOR, tokenOf } from '../../support/store/auth.ts';
import { type Site, Sites, withPair } from '../../support/store/standby-rig.ts';
import { connectTo } from '../../support/store/two-sites.ts';

afterEach(() => vi.restoreAllMocks());

const closed = (reason: string) => ({ code: 'FLOTILLA_CLUSTER_CLOSED', reason, details: { reason } });
const errorOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => 'no error',
    (error) => error,
  );

async function drain(watch: Watch): Promise<{ keys: string[]; error: unknown }> {
  const keys: string[] = [];
  const read = async (): Promise<void> => {
    for await (const { key } of watch) keys.push(key);
  };
  return { error: await errorOf(read()), keys: keys.sort() };
}

test('a demoted cluster delivers the remaining events, and then reports its closure everywhere', () =>
  withPair(async ({ sites, primary, standby }) => {
    const db = primary.connect();
    const unread = db.watch({ prefix: 'o/' });
    const cursor = await unread.ready;
    const idle = drain(db.watch({ prefix: 'none/' }));
    const mirror = await db.mirror({ prefix: 'a' });
    const election = db.election('e');
    await Promise.all([db.lock('l', { ttl: 9_000 }), election.campaign('x', { ttl: 9_000 })]);
    const waiters = [
      db.lock('l', { ttl: 9_000 }),
      election.campaign('y', { ttl: 9_000 }),
      Array.fromAsync(election.observe()),
    ].map(errorOf);
    const keys = Array.from({ length: 40 }, (_, at) => `o/${at}`).sort();
    await db.putMany(keys.map((key) => [key, 'x'.repeat(500)] as const));
    expect(db.signal.aborted).toBe(false);
    await primary.demote();

    const error = closed('demoted');
    expect(db.namespace('n/').signal.reason).toMatchObject(error);
    expect(await idle).toMatchObject({ keys: [], error });
    expect(await drain(unread)).toMatchObject({ keys, error });
    // The small buffer needs many polls.
    const resumed = primary.connect().polledWatch({ prefix: 'o/', cursor }, 1_000);
    expect(await drain(resumed)).toMatchObject({ keys, error });
    expect(await Promise.all(waiters)).toMatchObject([error, error, error]);
    await expect(db.mirror({ prefix: 'b' })).rejects.toMatchObject(error);
    await expect(standby.db.watch({ prefix: '' }).ready).rejects.toMatchObject(closed('standby'));
    await expect(standby.db.lock('l', { ttl: 9_000 })).rejects.toMatchObject(closed('standby'));
    const timeout = 1_500;
    for (const call of [
      () => db.get('a', { timeout }),
      () => db.get('a', { timeout, read: 'stale' }),
      () => db.count({ prefix: '', timeout }),
      () => db.transaction((tx) => tx.get('a'), { timeout }),
      () => db.atomic({ writes: keys.map((key) => ({ type: 'delete', key })) }, { timeout }),
    ])
      expect.soft(await errorOf(call()), String(call)).toMatchObject({ details: { reason: 'demoted' } });

    await sites.sleep(25_000);
    expect(mirror.age).toBeGreaterThan(25_000);
    const waiting = db.put('a', '2');
    await undoDemotion(primary.db.admin, { to: primary.store });
    await waiting;
    await sites.until(() => mirror.get('a')?.text() === '2' && mirror.age < 11_000);
  }));

test('the same settings reach the primary before, during and after a planned switch', () =>
  withPair(async ({ sites, primary, standby }) => {
    const both = [primary, standby];
    const expectChoice = async ({ db }: Site): Promise<void> => {
      for (let left = 6; left > 0; left--) {
        await using chosen = await connectTo(both, left === 1 ? {} : { clusterId: '' });
        expect(chosen.clusterId).toBe(db.clusterId);
      }
    };
    await expectChoice(primary);
    const db = await connectTo(both);
    const watch = db.watch({ prefix: '' });
    await watch.ready;
    await db.put('b', '2');
    await primary.demote();
    const refused = { ...closed('demoted'), outcome: 'not-applied' };
    await expect(db.put('b', '3')).rejects.toMatchObject(refused);
    await expect(db.transaction(async (tx) => tx.put('b', '3'))).rejects.toMatchObject(refused);
    const noneOpen = { code: 'FLOTILLA_UNAVAILABLE', details: { reason: 'demoted' } };
    await expect(connectTo(both)).rejects.toMatchObject(noneOpen);
    await expect(connectTo([primary], { wait: true })).rejects.toMatchObject(noneOpen);
    const operator = await connectTo(both, { clusterId: standby.db.clusterId });
    expect(operator.signal.reason).toMatchObject(closed('standby'));

    const next = connectTo(both, { wait: true, connectTimeoutMs: Number.POSITIVE_INFINITY });
    await sites.sleep(3_000);
    await standby.promote(primary);
    expect((await (await next).get('b'))?.text()).toBe('2');
    await expectChoice(standby);
    await sites.sleep(10_000);
    expect(await drain(watch)).toMatchObject({ keys: ['b'], error: closed('demoted') });
  }));

test('a client of a silent site ends only when the other site is open', () =>
  withPair(async ({ sites, primary, standby }) => {
    const db = await connectTo([primary, standby]);
    const mirror = await db.mirror({ prefix: '' });
    await db.lock('l', { ttl: 9_000 });
    const waiter = errorOf(db.lock('l', { ttl: 9_000 }));
    const watch = drain(db.watch({ prefix: 'none/' }));
    await sites.sleep(500);
    sites.destroy(primary);
    const write = errorOf(db.put('a', 'lost', { timeout: 80_000 }));
    await sites.sleep(20_000);
    expect(db.signal.aborted).toBe(false);
    await standby.promote(primary, { acceptLoss: true, takeOver: true, force: true });
    await sites.until(() => db.signal.aborted);
    const error = closed('replaced');
    const results = await Promise.all([db.signal.reason, waiter, watch, write, errorOf(db.get('a'))]);
    expect(results).toMatchObject([error, error, { error }, { ...error, outcome: 'unknown' }, error]);
    expect(() => mirror.get('a')).toThrow('connect again');
    expect((await (await connectTo([primary, standby])).get('a'))?.text()).toBe('1');
  }));

test.for([
  { isDemoted: true },
  { isDemoted: false },
  { isDemoted: true, revisionFloor: 1e9 },
  { isDemoted: true, revisionFloor: 3e15 },
])('a client returns to the former primary only after a forced undo (%o)', ({ isDemoted, revisionFloor }) =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    await standby.promoteUnfenced(primary, { revisionFloor });
    primary.archive();
    for (const store of primary.cluster.stores) store.crash();
    const db = await connectTo([standby, primary]);
    for (const store of primary.cluster.stores) store.start();
    for (const store of standby.cluster.stores) store.crash();
    await sites.sleep(20_000);
    expect([db.clusterId, db.signal.aborted]).toEqual([standby.db.clusterId, false]);
    if (isDemoted) await primary.demote();
    const { changed } = await undoDemotion(primary.db.admin, { to: primary.store, force: true });
    expect(changed).toBe(isDemoted);
    await sites.until(() => db.signal.aborted);
    // The undo must leave a cluster that archives and can be demoted.
    await primary.pointAfter({ a: '2' });
    await primary.demote();
  }),
);

test('a client leaves a reopened primary for a successor with a low revision floor', () =>
  withPair(async ({ sites, primary, standby }) => {
    await primary.demote();
    await undoDemotion(primary.db.admin, { to: primary.store, force: true });
    await standby.reach(await primary.pointAfter({ a: '2' }));
    await sites.sleep(120_000);
    const db = await connectTo([primary, standby]);
    for (const store of primary.cluster.stores) store.crash();
    await standby.promote(primary, { acceptLoss: true, takeOver: true, force: true, revisionFloor: 1e9 });
    await sites.until(() => db.signal.aborted);
    expect(db.signal.reason).toMatchObject(closed('replaced'));
  }));

test('the clients of an open cluster continue through a takeover, and an undo without force', () =>
  withPair(async ({ sites, primary, standby }) => {
    await primary.demote();
    await standby.promote(primary);
    standby.archive();
    await standby.pointAfter({ a: '2' });
    const db = await connectTo([primary, standby]);
    await takeOverFrom(standby.db.admin, primary.source);
    await undoDemotion(standby.db.admin, { to: standby.store });
    await sites.sleep(5_000);
    await db.put('a', '3');
    expect(db.signal.aborted).toBe(false);
  }));

test('a client that misses a merge ends the watches of a removed shard, and reloads its mirrors', () => {
  const sites = new Sites();
  const [old, next] = [sites.add({ layout: 'range' }), sites.add({ layout: 'range' })];
  return sites.run(async () => {
    await old.db.admin.splitAt('m');
    for (const each of [old, next]) each.archive({ heartbeat: 1_000 });
    await old.pointAfter({ z: 'lost' });
    const last = await next.pointAfter({ z: 'current' });
    let isDeaf = false;
    const db = await connectTo([old], {}, () => isDeaf);
    const mirror = await db.mirror({ prefix: 'z' });
    const watch = drain(db.watch({ prefix: 'z' }));
    await sites.sleep(500);
    isDeaf = true;
    await sites.sleep(20_000);
    await old.demote();
    old.follow(next, { resync: { former: old.store, primaryId: next.db.clusterId } });
    await old.reach(last);
    await old.promote(next, { acceptLoss: true });
    isDeaf = false;
    await sites.until(() => mirror.get('z')?.text() === 'current');
    expect(await watch).toMatchObject({ keys: [], error: { code: 'FLOTILLA_CURSOR_EXPIRED' } });
  });
});

test('`connect` refuses an open cluster whose successor responds without a quorum', () =>
  withPair(async ({ sites, primary, first, archiver }) => {
    const later = sites.add({ stores: 3 });
    later.follow(primary);
    await later.reach(first);
    await archiver.stop();
    await later.promoteUnfenced(primary);
    await sites.sleep(1_000);
    for (const store of later.cluster.stores.slice(1)) store.crash();
    await sites.sleep(3_000);
    await expect(connectTo([primary, later])).rejects.toMatchObject({
      details: { reason: 'several-primaries' },
    });
  }));

test('clients that miss a switch and the way back are told, and repeat no write', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    let isDeaf = false;
    const pinned = await connectTo([primary], {}, () => isDeaf);
    const ofBoth = await connectTo([primary, standby], {}, () => isDeaf);
    const mirror = await pinned.mirror({ prefix: 'a' });
    const watch = drain(pinned.watch({ prefix: 'a' }));
    await sites.sleep(500);
    isDeaf = true;
    const writes = [pinned, ofBoth].map((db) => errorOf(db.increment('n', 1, { timeout: 200_000 })));
    await sites.sleep(20_000);
    await primary.demote();
    await standby.promote(primary);
    await archiver.stop();
    standby.archive();
    const point = await standby.pointAfter({ a: '2' });
    primary.follow(standby, { resync: { former: primary.store } });
    await primary.reach(point);
    await standby.demote();
    await primary.promote(standby);
    isDeaf = false;

    const error = closed('replaced');
    expect(await Promise.all(writes)).toMatchObject([
      { outcome: 'unknown' },
      { ...error, outcome: 'unknown' },
    ]);
    expect([pinned.signal.reason, ofBoth.signal.reason]).toMatchObject([error, error]);
    expect(await watch).toMatchObject({ keys: [], error: { code: 'FLOTILLA_CURSOR_EXPIRED' } });
    await sites.until(() => mirror.get('a')?.text() === '2');
    expect(await primary.values()).toEqual({ a: '2', n: '2' });
  }));

test('two open clusters are refused, but a store without a quorum is not an open cluster', () => {
  const sites = new Sites();
  const [first, second] = [sites.add({ stores: 3 }), sites.add()];
  return sites.run(async () => {
    await Promise.all([first.db.get('a'), second.db.get('a')]);
    await expect(connectTo([first, second])).rejects.toMatchObject({
      code: 'FLOTILLA_CLUSTER_MISMATCH',
      details: { reason: 'several-primaries' },
    });
    for (const store of first.cluster.stores.slice(1)) store.crash();
    await sites.sleep(3_000);
    expect((await connectTo([first, second])).clusterId).toBe(second.db.clusterId);
  });
});

test('`wait` outlasts a stopped cluster, but not wrong settings', () => {
  const sites = new Sites();
  const site = sites.add();
  const patient = { wait: true, connectTimeoutMs: Number.POSITIVE_INFINITY };
  return sites.run(async () => {
    await site.db.put('a', '1');
    for (const clusterId of ['x', '1,2,3,4,5,6,7,8'])
      await expect(connectTo([site], { ...patient, clusterId })).rejects.toMatchObject({
        code: 'FLOTILLA_CLUSTER_MISMATCH',
      });
    for (const clusterId of ['x,', '1,2,3,4,5,6,7,8,9', ['x', 'y'] as never])
      await expect(connectTo([site], { ...patient, clusterId })).rejects.toThrow('separated by commas');
    for (const store of site.cluster.stores) store.crash();
    const waiting = connectTo([site], patient);
    await expect(connectTo([site])).rejects.toThrow(/^no store could be used/);
    const startMs = Date.now();
    await expect(connectTo([site], { wait: true, connectTimeoutMs: 15_000 })).rejects.toThrow(
      /^after 15000 ms, no store/,
    );
    expect(Math.round((Date.now() - startMs) / 1000)).toBe(15);
    for (const store of site.cluster.stores) store.start();
    expect((await (await waiting).get('a'))?.text()).toBe('1');
  });
});

test('`wait` outlasts a cluster whose first store has no quorum yet', () => {
  const sites = new Sites();
  const site = sites.add({ stores: 3 });
  return sites.run(async () => {
    await site.db.put('a', '1');
    const late = site.cluster.stores.slice(1);
    for (const store of late) store.crash();
    await sites.sleep(5_000);
    const value = connectTo([site], { wait: true, connectTimeoutMs: 90_000 }).then((db) => db.get('a'));
    await sites.sleep(20_000);
    for (const store of late) store.start();
    expect((await value)?.text()).toBe('1');
  });
});

test('a denied read does not make a store without a quorum an open cluster', () => {
  const sites = new Sites();
  const [first, second] = [sites.add({ stores: 3 }), sites.add()];
  const useCredential = (credential: Credential): void => {
    const { world, clients } = first.cluster;
    world.hub.credentials.set(`c${clients.length}`, credential);
  };
  return sites.run(async () => {
    await Promise.all([first.db.get('a'), second.db.get('a')]);
    useCredential(OPERATOR);
    const { auth } = first.connect().admin;
    for (const role of ['admin', 'monitor'])
      await auth.addUser(role, { roles: [role], tokens: [tokenOf(role)] });
    await auth.enable();
    for (const store of first.cluster.stores.slice(1)) store.crash();
    await sites.sleep(3_000);
    for (const credential of [
      credentialOf('monitor'),
      credentialOf('unknown'),
      { kind: 'certificate', id: 'unknown', isTrusted: true },
    ] as const) {
      useCredential(credential);
      expect((await connectTo([first, second])).clusterId).toBe(second.db.clusterId);
    }
  });
});
