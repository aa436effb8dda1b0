import { must } from '@flotilla/base';
import { type Db, OverloadedError, type Snapshot } from '@flotilla/client';
import { pinLimits } from '@flotilla/wire/internal/read-snapshots';
import { afterEach, expect, test } from 'vitest';
import { credentialOf, DENIED, secure, tokenOf } from '../../support/store/auth.ts';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import { expectAll, fill, KEYS, lost, openPins, withKeys } from './fixture.ts';

const defaults = { ...pinLimits };
afterEach(() => void Object.assign(pinLimits, defaults));

async function users(cluster: ClusterFixture): Promise<Record<'root' | 'alice' | 'bob', Db>> {
  const root = await secure(cluster);
  cluster.run(100);
  return {
    root,
    alice: await cluster.connect(credentialOf('alice')),
    bob: await cluster.connect(credentialOf('bob')),
  };
}

async function openMany(db: Db, count: number): Promise<Snapshot[]> {
  const snapshots: Snapshot[] = [];
  while (snapshots.length < count) snapshots.push(await db.snapshot({ prefix: 'a/' }));
  return snapshots;
}

test('a group refuses a snapshot beyond its limit, until one is closed', () =>
  withKeys(async (db) => {
    const [first] = await openMany(db, pinLimits.perGroup);
    await expect(db.snapshot({ prefix: 'a/' })).rejects.toThrow(OverloadedError);
    await first?.close();
    await expectAll(await db.snapshot({ prefix: 'a/' }));
  }));

test('the limit of one user does not affect another', () =>
  withKeys(async (_, cluster) => {
    const { root, alice } = await users(cluster);
    await openMany(alice, pinLimits.perUser);
    await expect(alice.snapshot({ prefix: 'a/' })).rejects.toThrow('this user has 4 open snapshots');
    await expectAll(await root.snapshot({ prefix: 'a/' }));
  }));

async function snapshotFindings(db: Db): Promise<string[]> {
  const { health, problems } = await db.admin.status();
  expect(health).toBe('healthy');
  return problems.filter(({ what }) => what.includes('read snapshots')).map(({ evidence }) => evidence);
}

test('a refusal and the status name the holders, and a user learns only of its own', () => {
  Object.assign(pinLimits, { perGroup: 5 });
  return withKeys(async (_, cluster) => {
    for (const gid of [1, 2]) cluster.lead(gid, 's1');
    const { root, alice, bob } = await users(cluster);
    const refusalOf = (db: Db, prefix: string) => db.snapshot({ prefix }).catch((error) => error.message);
    await bob.snapshot({ prefix: 'b/' });
    expect(await snapshotFindings(root)).toEqual([]);
    await openMany(alice, pinLimits.perUser);
    cluster.run(5_000);
    const [ofAlice, ofBob] = [
      'user alice at \\S+ holds 4, for up to 5[.\\d]* s',
      'user bob at \\S+ holds 1, for [.\\d]+ s',
    ];
    expect(await refusalOf(root, 'a/')).toMatch(new RegExp(`\\(${ofAlice}; ${ofBob}\\)`));
    expect(await refusalOf(bob, 'b/')).toMatch(
      new RegExp(`\\(${ofBob}; other users hold 4, and flotilla doctor names them\\)`),
    );
    expect(await snapshotFindings(root)).toEqual([expect.stringMatching(`^${ofAlice}; ${ofBob}$`)]);
  });
});

test('the status names the client of a snapshot that has been open for ten minutes, until it is closed', () =>
  withKeys(async (db, cluster) => {
    for (const gid of [1, 2]) cluster.lead(gid, 's1');
    const snapshot = await db.snapshot({ prefix: 'a/' });
    cluster.run(600_000);
    expect(await snapshotFindings(db)).toEqual([expect.stringMatching(/^\S+ holds 1, for 10 min/)]);
    await snapshot.close();
    cluster.run(2_000);
    expect(await snapshotFindings(db)).toEqual([]);
  }));

test('too many images end the largest pin of the user who has most', () =>
  withKeys(async (_, cluster) => {
    // While its memory bound is exhausted, the smallest store keeps 2 MiB of images.
    const store = cluster.store('s1');
    store.crash();
    store.boundBytes = 0;
    store.start();
    cluster.run(3_000);
    for (const gid of [1, 2]) cluster.lead(gid, 's1');
    const { root, alice, bob } = await users(cluster);
    const sizes = { 'a/large': 735_000, 'a/small': 630_000, 'b/largest': 840_000 };
    await root.putMany(Object.entries(sizes).map(([key, size]) => [key, new Uint8Array(size)]));
    const large = await alice.snapshot({ prefix: 'a/large' });
    const small = await alice.snapshot({ prefix: 'a/small' });
    const largest = await bob.snapshot({ prefix: 'b/largest' });
    await root.deleteMany(Object.keys(sizes));
    await expect(large.count()).rejects.toMatchObject(lost('memory'));
    expect([await small.count(), await largest.count()]).toEqual([1, 1]);
  }));

test('renewals keep an idle snapshot, and the pins of a silent client end', () =>
  withKeys(async (db, cluster) => {
    const snapshot = await db.snapshot({ prefix: 'a/' });
    cluster.run(pinLimits.silence + 5_000);
    await expectAll(snapshot);
    cluster.block(/^app/, /^s/);
    cluster.run(pinLimits.silence - 1_000);
    expect(openPins(cluster)).toBe(2);
    cluster.run(3_000);
    expect(openPins(cluster)).toBe(0);
    cluster.unblock();
    await expect(snapshot.count()).rejects.toMatchObject(lost('silence'));
  }));

test('a snapshot ends at its greatest age, although it is in use', () => {
  Object.assign(pinLimits, { age: 2_000 });
  return withKeys(async (db, cluster) => {
    const snapshot = await db.snapshot({ prefix: 'a/' });
    cluster.run(1_500);
    await expectAll(snapshot);
    cluster.run(1_700);
    await expect(snapshot.count()).rejects.toMatchObject(lost('age'));
  });
});

test('a full disk ends only the snapshots that keep a dropped generation', () =>
  withKeys(async (db, cluster) => {
    const before = await db.snapshot({ prefix: 'a/' });
    await db.admin.move(0, 3 - must(cluster.config.shards[0], 'a shard').owner);
    cluster.settled();
    cluster.run(3_000);
    const after = await db.snapshot({ prefix: 'a/' });
    for (const store of cluster.stores) store.freeBytes = 500_000_000;
    cluster.run(2_000);
    await expect(before.count()).rejects.toMatchObject(lost('disk'));
    await expectAll(after);
  }));

test('a user needs the right to read all prefixes, at the opening and at each read', () =>
  withKeys(async (_, cluster) => {
    const { root, alice } = await users(cluster);
    for (const prefixes of [['a'], ['a/', 'b/'], ['']])
      await expect(alice.snapshot({ prefixes })).rejects.toMatchObject(DENIED);
    await using snapshot = await alice.snapshot({ prefix: 'a/' });
    await fill(root, 'new');
    await expectAll(snapshot);
    await root.admin.auth.revokeUser('alice', { roles: ['alice'] });
    cluster.run(100);
    await expect(snapshot.getMany(KEYS)).rejects.toMatchObject(DENIED);
    await expect(snapshot.count()).rejects.toMatchObject(DENIED);
    await expect(Array.fromAsync(snapshot.scan())).rejects.toMatchObject(DENIED);
  }));

test('a client that opens snapshots too often is told so, and another user is still served', () =>
  withKeys(async (_, cluster) => {
    const { alice, bob } = await users(cluster);
    cluster.delayMs = (from, to) => (/app/.test(from + to) ? 20 : 0.3);
    const openOften = async (): Promise<void> => {
      for (let left = 20; left > 0; left--)
        await (await alice.snapshot({ prefix: 'a/', timeout: 300 })).close();
    };
    await expect(openOften()).rejects.toMatchObject({
      code: 'FLOTILLA_OVERLOADED',
      message: expect.stringContaining('less often'),
    });
    await using snapshot = await bob.snapshot({ prefix: 'b/', timeout: 300 });
    expect(await snapshot.count()).toBe(0);
  }));

test('an idle snapshot survives the rotation of its token', () =>
  withKeys(async (_, cluster) => {
    const { root } = await users(cluster);
    let token = 'alice';
    const alice = await cluster.connectWith(
      () => credentialOf(token),
      () => {},
    );
    await using snapshot = await alice.snapshot({ prefix: 'a/' });
    await root.admin.auth.grantUser('alice', { tokens: [tokenOf('alice2')] });
    token = 'alice2';
    await root.admin.auth.revokeUser('alice', { tokens: [tokenOf('alice')] });
    cluster.run(pinLimits.silence + 5_000);
    await expectAll(snapshot);
  }));

test('a snapshot that is lost because its token was given to a user names that cause', () =>
  withKeys(async (db, cluster) => {
    const shared = await cluster.connect({ ...credentialOf('shop'), isTrusted: true });
    await using snapshot = await shared.snapshot({ prefix: 'a/' });
    await db.admin.auth.addUser('shop', { roles: ['admin'], tokens: [tokenOf('shop')] });
    cluster.run(100);
    await expect(snapshot.count()).rejects.toMatchObject({
      ...lost('replica'),
      message: expect.stringContaining('credential now belongs to another user'),
    });
  }));
