import { type Db, openBackup } from '@flotilla/client';
import { describe, expect, test } from 'vitest';
import { addUsers, credentialOf, DENIED, OPERATOR, secure, tokenOf } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { recover } from '../../support/store/recovery.ts';

function startCluster(options: Parameters<typeof ClusterFixture.start>[0] = {}): ClusterFixture {
  return ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS, ...options });
}

const denied = (call: Promise<unknown>) => expect(call).rejects.toMatchObject(DENIED);
const refused = (call: Promise<unknown>, reason: string) => expect(call).rejects.toMatchObject({ reason });
const keysOf = (prefix: string): string[] => Array.from({ length: 8 }, (_, at) => `${prefix}${at}`);
const puts = (keys: readonly string[]) => ({
  writes: keys.map((key) => ({ type: 'put' as const, key, value: '1' })),
});

/** Every kind of call on the keys with a prefix. */
function keyCallsOn(db: Db, prefix: string): (() => Promise<unknown>)[] {
  const key = `${prefix}0`;
  const ttl = 60_000;
  return [
    () => db.put(key, '1'),
    () => db.put(key, '2', { ifValue: '1' }),
    () => db.append(key, '0'),
    () => db.increment(key),
    () => db.expire(key, ttl),
    () => db.ttl(key),
    ...(['linearizable', 'follower', 'stale'] as const).map((read) => () => db.get(key, { read })),
    () => db.atomic(puts(['a/own', ...keysOf(prefix)])),
    () => db.getMany(keysOf(prefix)),
    () => db.count({ prefix }),
    () => Array.fromAsync(db.scan({ prefix, limit: 3 })),
    () => Array.fromAsync(db.keys({ prefix, reverse: true })),
    () =>
      db.transaction(async (tx) => tx.put('a/own', `${(await Array.fromAsync(tx.scan({ prefix }))).length}`)),
    () => db.mirror({ prefix }).then((mirror) => mirror.close()),
    () => db.delete(key),
    () => db.deleteRange({ prefix }),
  ];
}

/** Also the locks and elections whose names have the prefix. */
function callsOn(db: Db, prefix: string): (() => Promise<unknown>)[] {
  const ttl = 60_000;
  return [
    ...keyCallsOn(db, prefix),
    () => db.lock(`${prefix}job`, { ttl }).then((lease) => lease.release()),
    () =>
      db
        .namespace(prefix)
        .lock('job', { ttl })
        .then((lease) => lease.release()),
    () =>
      db
        .election(`${prefix}chief`)
        .campaign('me', { ttl })
        .then((lease) => lease.release()),
  ];
}

describe('a user', () => {
  test.each(['directly', 'through a relay'])(
    'has every call on its own prefix and none on another, %s',
    (route) =>
      startCluster({ count: 4 }).drive(async (cluster) => {
        await secure(cluster);
        if (route !== 'directly') cluster.block(/^app/, /^s[123]/);
        const [alice, bob] = [
          await cluster.connect(credentialOf('alice'), 's4'),
          await cluster.connect(credentialOf('bob'), 's4'),
        ];
        await bob.atomic(puts(keysOf('b/')));
        const before = await bob.getMany(keysOf('b/'));
        for (const call of callsOn(alice, 'b/')) await denied(call());
        expect(await alice.get('a/own', { timeout: 200 })).toBeUndefined();
        for (const call of callsOn(alice, 'a/')) await call();
        for (const range of [{ prefix: '' }, { prefix: 'a' }, { from: 'a/' }, { from: 'a/', to: 'a0\0' }]) {
          await denied(alice.count(range));
          await denied(alice.deleteRange(range));
        }
        await denied(alice.admin.leave(2));
        expect(await bob.getMany(keysOf('b/'))).toEqual(before);
        expect(await alice.whoami()).toEqual({ user: 'alice', roles: ['alice'], authEnabled: true });
      }),
  );

  test.each(['f', 'flotilla/', 'flotilla/lock'])(
    "with the prefix %s has no access to another's locks and elections",
    (prefix) =>
      startCluster().drive(async (cluster) => {
        const root = await secure(cluster);
        await root.admin.auth.grantRole('alice', { read: [prefix], write: [prefix] });
        const [alice, bob] = [
          await cluster.connect(credentialOf('alice')),
          await cluster.connect(credentialOf('bob')),
        ];
        const ttl = 60_000;
        await using lock = await bob.lock('b/job', { ttl });
        await denied(alice.lock('b/other', { ttl }));
        await denied(alice.election('b/chief').leader());
        for (const space of ['flotilla/lock/', 'flotilla/election/']) {
          for (const call of keyCallsOn(alice, `${space}b/`)) await denied(call());
        }
        await denied(alice.count({ prefix }));
        await denied(alice.deleteRange({ prefix }));
        await denied(alice.watch({ prefix }).ready);
        await bob.atomic({ checks: [lock.check], ...puts(['b/k']) });
        for (const call of callsOn(alice, `${prefix}x/`)) await call();
        await alice.put(prefix, '1');
        await alice.watch({ key: prefix }).ready;
        await root.admin.auth.grantRole('alice', { read: ['flotilla/lock/'] });
        expect(await alice.count({ prefix: 'flotilla/lock/' })).toBe(1);
      }),
  );

  test('needs both permissions for a write that reveals the record', () =>
    startCluster().drive(async (cluster) => {
      await (await secure(cluster)).admin.auth.grantRole('alice', { write: ['w/'], read: ['r/'] });
      const db = await cluster.connect(credentialOf('alice'));
      await db.put('w/k', '1', { ttl: 60_000 });
      for (const condition of [
        { ifAbsent: true },
        { ifPresent: true },
        { ifVersion: 1 },
        { ifValue: '1' },
      ] as const) {
        await denied(db.put('w/k', '2', condition));
      }
      await denied(db.delete('w/k', { ifValue: '1' }));
      for (const prefix of ['w/', 'r/']) {
        await denied(db.increment(`${prefix}k`));
        await denied(db.append(`${prefix}k`, '1'));
        await denied(db.deleteRange({ prefix }));
      }
      await denied(db.get('w/k'));
      await denied(db.put('r/k', '1'));
      expect(await db.transaction((tx) => Promise.all(keysOf('r/').map((key) => tx.get(key))))).toHaveLength(
        8,
      );
    }));

  test('gets the right result for each call of a partly denied batch', () =>
    startCluster().drive(async (cluster) => {
      await secure(cluster);
      const db = await cluster.connect(credentialOf('alice'));
      const keys = Array.from({ length: 60 }, (_, at) => `${at % 3 === 0 ? 'b' : 'a'}/${at}`);
      const expected = keys.map((key, at) => (key.startsWith('a') ? `${at}` : DENIED.code));
      const codeOf = ({ code }: { code: string }): string => code;
      expect(
        await Promise.all(keys.map((key, at) => db.increment(key, at).then(({ text }) => text, codeOf))),
      ).toEqual(expected);
      expect(
        await Promise.all(keys.map((key) => db.get(key).then((record) => record?.text(), codeOf))),
      ).toEqual(expected);
    }));

  test('with the monitor role sees the status, but no keys or users, and changes nothing', () =>
    startCluster().drive(async (cluster) => {
      const root = await secure(cluster);
      const db = await cluster.connect(credentialOf('alice'));
      await denied(db.admin.status());
      await denied(db.admin.config(1));
      await root.admin.auth.grantUser('alice', { roles: ['monitor'] });
      expect((await db.admin.status()).stores).toHaveLength(3);
      await denied(db.get('b/k'));
      await denied(db.admin.auth.list());
      await denied(db.admin.auth.grantUser('alice', { roles: ['admin'] }));
      await denied(db.admin.transferLeader(1, 's2'));
      await denied(db.admin.backup({ to: memoryStore() }));
    }));

  test('with the monitor role does not learn the paths of secrets, and neither does the console', () =>
    startCluster({ accessFlags: () => ({ files: { '--tls-key': '/secret.key' }, others: [] }) }).drive(
      async (cluster) => {
        const root = await secure(cluster);
        await root.admin.auth.grantUser('alice', { roles: ['monitor'] });
        const monitor = await cluster.connect(credentialOf('alice'));
        cluster.store('s3').crash();
        const overview = await new Promise((resolve) => cluster.store('s1').node.overview(resolve));
        expect(JSON.stringify(await root.admin.status())).toContain('--tls-key /secret.key');
        for (const shown of [await monitor.admin.status(), overview]) {
          expect(JSON.stringify(shown)).toContain('TLS_KEY_OF_s3');
          expect(JSON.stringify(shown)).not.toContain('secret.key');
        }
      },
    ));
});

describe('enabling', () => {
  test('changes no rights before, and needs no reconnect of a client that has become a user', () =>
    startCluster().drive(async (cluster) => {
      const web = await cluster.connect({ kind: 'certificate', id: 'web', isTrusted: true });
      const anonymous = await cluster.connect();
      await web.atomic(puts(keysOf('a/')));
      const { auth } = (await addUsers(cluster)).admin;
      await auth.grantUser('alice', { certificates: ['web'] });
      for (const db of [web, anonymous]) await db.put('b/k', '1');
      await auth.enable();
      expect((await web.increment('a/0')).value).toBe(2);
      await web.atomic(puts(keysOf('a/')));
      for (const db of [web, anonymous]) await denied(db.put('b/k', '2'));
      await refused(cluster.connect(), 'unauthenticated');
      await auth.disable();
      expect((await anonymous.get('b/k'))?.text()).toBe('1');
    }));

  test('needs an admin, who must be the caller, and every store', () =>
    startCluster({ count: 4 }).drive(async (cluster) => {
      const { auth } = (await cluster.connect()).admin;
      await refused(auth.enable(), 'last-admin');
      const root = await addUsers(cluster);
      await refused(auth.enable(), 'caller-not-admin');
      cluster.store('s4').crash();
      await refused(root.admin.auth.enable(), 'store-unreachable');
      expect((await auth.list()).enabled).toBe(false);
    }));

  test('does not succeed until a store that was cut off meanwhile has confirmed it', () =>
    startCluster({ count: 4 }).drive(async (cluster) => {
      const { auth } = (await addUsers(cluster)).admin;
      // The followers apply the users first.
      cluster.run(500);
      cluster.onApplied = () => cluster.block(/^s4/, /^s/);
      for (const timeout of [3_000, 4_000, 5_000]) {
        await expect(auth.enable({ timeout })).rejects.toMatchObject({
          outcome: 'unknown',
          message: expect.stringContaining('not yet confirmed by s4'),
        });
      }
      cluster.onApplied = undefined;
      cluster.unblock();
      await auth.enable();
      cluster.block(/^s4/, /^s/);
      cluster.store('s4').crash();
      cluster.store('s4').start();
      await refused(cluster.connect(undefined, 's4'), 'unauthenticated');
    }));
});

describe('revocation', () => {
  test('reaches open connections and waiting watches', () =>
    startCluster().drive(async (cluster) => {
      const root = await secure(cluster);
      const alice = await cluster.connect(credentialOf('alice'));
      const watch = alice.watch({ prefix: 'a/' });
      await watch.ready;
      const ended = denied(watch[Symbol.asyncIterator]().next());
      cluster.run(500);
      await root.admin.auth.revokeRole('alice', { read: ['a/'] });
      const revokedAt = cluster.time.monoMs();
      await denied(alice.get('a/k'));
      await ended;
      expect(cluster.time.monoMs() - revokedAt).toBeLessThan(100);
      await alice.put('a/k', '1');
      await root.admin.auth.revokeUser('alice', { tokenIds: [credentialOf('alice').id.slice(0, 12)] });
      await denied(alice.put('a/k', '2'));
      await refused(cluster.connect(credentialOf('alice')), 'unauthenticated');
      await root.admin.auth.disable();
      await denied(alice.put('a/k', '2'));
    }));

  const unconfirmed = (call: Promise<unknown>) =>
    expect(call).rejects.toMatchObject({
      retry: 'backoff',
      message: expect.stringContaining('has not confirmed its users'),
    });
  const briefly = { timeout: 500 };

  test('stops a store that is cut off from the controller within the maximum age', () =>
    startCluster({ count: 4, groups: [['s4']], authMaxAgeMs: 5_000 }).drive(async (cluster) => {
      const root = await secure(cluster);
      const [alice, bob] = [
        await cluster.connect(credentialOf('alice'), 's4'),
        await cluster.connect(credentialOf('bob'), 's4'),
      ];
      const watch = alice.watch({ key: 'a/late' });
      await watch.ready;
      const ended = denied(watch[Symbol.asyncIterator]().next());
      cluster.run(11_000);
      cluster.block(/^s4/, /^s/);
      const cutAt = cluster.time.monoMs();
      expect((await root.admin.auth.removeUser('alice')).message).toContain('not yet confirmed by s4');
      await alice.put('a/k', '1');
      cluster.run(cutAt + 5_000 - cluster.time.monoMs());
      await unconfirmed(alice.get('a/k', briefly));
      await unconfirmed(alice.put('a/k', '2', briefly));
      await unconfirmed(bob.whoami(briefly));
      expect(cluster.store('s4').node.readiness().ready).toBe(false);
      await (await cluster.connect(OPERATOR, 's4')).put('a/late', '1');
      cluster.unblock();
      await bob.put('b/k', '1');
      await denied(alice.get('a/k'));
      await ended;
    }));

  test.each([300_000, 0])(
    'holds across a restart without the controller, at a maximum age of %i ms',
    (authMaxAgeMs) =>
      startCluster({ count: 4, groups: [['s4']], authMaxAgeMs }).drive(async (cluster) => {
        await (await secure(cluster)).admin.auth.removeUser('bob');
        for (const store of cluster.stores) store.crash();
        cluster.store('s4').start();
        cluster.leader(1);
        await refused(cluster.connect(credentialOf('bob'), 's4'), 'unauthenticated');
        const alice = await cluster.connect(credentialOf('alice'), 's4');
        if (authMaxAgeMs > 0) return unconfirmed(alice.get('a/k', briefly));
        expect(await alice.get('a/k')).toBeUndefined();
        await denied(alice.get('b/k'));
      }),
  );
});

async function expectProtected(cluster: ClusterFixture, store = 's1'): Promise<void> {
  const alice = await cluster.connect(credentialOf('alice'), store);
  expect((await alice.get('a/k'))?.text()).toBe('1');
  await denied(alice.get('b/k'));
  await refused(cluster.connect(undefined, store), 'unauthenticated');
}

describe('users and roles', () => {
  test('are restored from a backup, unless that would lock out the caller or they are skipped', async () => {
    const to = memoryStore();
    let id = '';
    await startCluster().drive(async (cluster) => {
      const root = await secure(cluster);
      await root.put('a/k', '1');
      ({ id } = await root.admin.backup({ to }));
    });
    // Every cluster has the same cluster ID.
    const backup = { from: { ...(await openBackup(to, id)), clusterId: 'lost' } };
    await startCluster().drive(async (cluster) => {
      const db = await cluster.connect();
      await refused(db.admin.restore(backup), 'caller-not-admin');
      expect(await db.count()).toBe(0);
      await db.admin.auth.addUser('ops', { roles: ['admin'], tokens: [tokenOf('ops')] });
      await (await cluster.connect(credentialOf('ops'))).admin.restore(backup);
      await expectProtected(cluster);
      expect(cluster.lines('audit')).toContainEqual(
        expect.objectContaining({ identity: 'user ops', action: 'restore' }),
      );
    });
    await startCluster().drive(async (cluster) => {
      const db = await cluster.connect();
      await db.admin.restore({ ...backup, skipAuth: true });
      expect([await db.count(), await db.admin.auth.list()]).toEqual([
        1,
        { enabled: false, users: [], roles: [] },
      ]);
    });
  });

  test('that enable access control need every store, also when the restore is repeated', async () => {
    const to = memoryStore();
    let id = '';
    await startCluster().drive(async (cluster) => {
      ({ id } = await (await secure(cluster)).admin.backup({ to }));
    });
    const backup = { from: { ...(await openBackup(to, id)), clusterId: 'lost' }, timeout: 5_000 };
    await startCluster({ count: 4 }).drive(async (cluster) => {
      const { admin } = await addUsers(cluster);
      cluster.run(500);
      cluster.onApplied = (_, { group }) => group.gid === 0 && cluster.block(/^s4/, /^s/);
      for (let run = 0; run < 2; run++)
        await expect(admin.restore(backup)).rejects.toThrow('not yet confirmed by s4');
      cluster.onApplied = undefined;
      cluster.unblock();
      expect(await admin.restore(backup)).toMatchObject({ changed: true, resumed: false });
    });
  });

  test('survive a recovery from the loss of every controller replica', () =>
    startCluster({ count: 4, groups: [['s4']] }).drive(async (cluster) => {
      await (await secure(cluster)).put('a/k', '1');
      recover(cluster, 's4');
      await expectProtected(cluster, 's4');
    }));

  test('of nearly the maximum size reach every store', () =>
    startCluster({ count: 4 }).drive(async (cluster) => {
      const { auth } = (await secure(cluster)).admin;
      const read = Array.from({ length: 250 }, (_, at) => `${at}/`.padEnd(1_024, 'x'));
      expect((await auth.grantRole('alice', { read })).message).toBe('access granted to role alice');
      await refused(auth.grantRole('bob', { read }), 'limit-reached');
      expect(
        await (await cluster.connect(credentialOf('alice'), 's4')).get(read[100] as string),
      ).toBeUndefined();
    }));
});

test('the audit log has changes and denials, at a bounded rate and without keys, values or secrets', () =>
  startCluster({ groups: [['s1']] }).drive(async (cluster) => {
    const root = await secure(cluster);
    await refused(root.admin.auth.removeUser('root'), 'last-admin');
    await root.admin.policy({ maintenance: true });
    const [alice, bob] = [
      await cluster.connect(credentialOf('alice')),
      await cluster.connect(credentialOf('bob')),
    ];
    await Promise.allSettled(Array.from({ length: 500 }, () => alice.put('secret-key', 'secret-value')));
    await denied(bob.admin.leave(1));
    cluster.run(1_100);
    expect(cluster.lines('audit', [cluster.store('s1')]).slice(5)).toMatchObject([
      { identity: 'user root', action: 'auth.enable', result: 'ok' },
      { identity: 'user root', action: 'auth.removeUser', result: 'last-admin', details: { name: 'root' } },
      { identity: 'user root', action: 'policy', result: 'ok', details: { maintenance: true } },
      ...Array(10).fill({ identity: 'user alice', action: 'put', result: 'denied' }),
      { identity: 'user bob', action: 'leave', result: 'denied' },
      { result: 'denied', omitted: 490 },
    ]);
    await expect(root.admin.tierInit('s3://user:secret@bucket')).rejects.toThrow('without credentials');
    expect(cluster.lines('audit')).toContainEqual(
      expect.objectContaining({ action: 'tierInit', result: 'bad-request' }),
    );
    expect(cluster.stores.flatMap(({ events }) => events).join()).not.toMatch(/secret|[0-9a-f]{64}/);
    expect(cluster.config.author).toMatch(/^user root at /);
  }));
