import { utf8Encode } from '@flotilla/base';
import type { Db, Lease } from '@flotilla/client';
import { entryCount, limits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { credentialOf, DENIED, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

// The queues of locks. With this TTL a waiter renews its place every 10 s, so only a wake-up can serve it sooner.

const ttl = 30_000;

type Program = (cluster: ClusterFixture, db: Db) => Promise<void>;

function scenario(title: string, program: Program): void {
  test(title, () =>
    ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
      await program(cluster, await cluster.connect());
      expect(cluster.fatal()).toEqual([]);
    }),
  );
}

const sleep = ({ time }: ClusterFixture, ms: number): Promise<void> =>
  new Promise((resolve) => time.set(ms, resolve));

/** Holds a lock and queues waiters for it, each with its own client. Returns a function that releases it and reports the order. */
async function lineUp(cluster: ClusterFixture, db: Db, name: string, count: number) {
  const held = await db.lock(name, { ttl });
  const order: number[] = [];
  const waiters: Promise<void>[] = [];
  for (let at = 0; at < count; at++) {
    const turn = (await cluster.connect()).lock(name, { ttl });
    waiters.push(
      turn.then((lease) => {
        order.push(at);
        return lease.release();
      }),
    );
    await sleep(cluster, 20);
  }
  return async (): Promise<void> => {
    await Promise.race([Promise.all([held.release(), ...waiters]), sleep(cluster, 1_000)]);
    expect(order).toEqual(waiters.map((_, at) => at));
  };
}

const ownerOf = (db: Db, name: string) => db.admin.where(`flotilla/lock/${name}`);

// There are nine releases. A waiter that has not just renewed its place also needs an `acquire`.
for (const [waitMs, expected] of [
  [0, 9],
  [4_000, 17],
] as const) {
  scenario(
    `after ${waitMs} ms, waiters are served in order with ${expected} commands`,
    async (cluster, db) => {
      const serve = await lineUp(cluster, db, 'job', 8);
      cluster.run(waitMs);
      let commands = 0;
      cluster.onApplied = (_, replica, { data }) => {
        if (replica.isLeader && replica.group.gid > 0) commands += entryCount(data);
      };
      await serve();
      expect(commands).toBe(expected);
    },
  );
}

scenario('with 100 waiters that lock again at once, a handover takes one entry', async (cluster, db) => {
  await (await db.lock('job', { ttl })).release();
  const order: number[] = [];
  let entries = 0;
  cluster.onApplied = (_, replica) => {
    if (replica.isLeader && replica.group.gid > 0) entries++;
  };
  const callers = Array.from({ length: 101 }, async (_, at) => {
    for (let round = 0; round < 2; round++) {
      const lock = await db.lock('job', { ttl });
      order.push(at);
      await lock.release();
    }
  });
  await Promise.all(callers);
  expect(order).toEqual(order.map((_, at) => at % callers.length));
  // The first entry queues them all.
  expect(entries).toBe(1 + order.length);
});

scenario('the order survives a move, and its waiters are woken in the new group', async (cluster, db) => {
  const serve = await lineUp(cluster, db, 'job', 6);
  const { shard, gid } = await ownerOf(db, 'job');
  await db.admin.move(shard, 3 - gid);
  cluster.settled();
  await serve();
});

scenario('the order survives a doubling, in both halves of a shard', async (cluster, db) => {
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  const queues = [];
  for (const name of names) queues.push(await lineUp(cluster, db, name, 3));
  await db.admin.doubleShards({ from: 4 });
  cluster.until(() => cluster.stores.every(({ node }) => node.config.shards.length === 8));
  for (const serve of queues) await serve();
  const halves = await Promise.all(names.map(async (name) => (await ownerOf(db, name)).shard >> 2));
  expect(new Set(halves)).toEqual(new Set([0, 1]));
});

scenario('the order survives a change of the leader', async (cluster, db) => {
  const serve = await lineUp(cluster, db, 'job', 4);
  const { gid } = await ownerOf(db, 'job');
  await db.admin.transferLeader(gid, cluster.leader(gid).id === 's1' ? 's2' : 's1');
  await serve();
});

scenario('a waiter keeps its place for many TTLs', async (cluster, db) => {
  const held = await db.lock('job', { ttl });
  const first = db.lock('job', { ttl: 2_000 }).then(() => 'first');
  await sleep(cluster, 20);
  const second = db.lock('job', { ttl }).then(() => 'second');
  await sleep(cluster, 20);
  cluster.run(7_000);
  await held.release();
  expect(await Promise.race([first, second])).toBe('first');
});

scenario(
  'dead waiters delay the next by at most their TTL, and nobody passes them meanwhile',
  async (cluster, db) => {
    const held = await db.lock('job', { ttl });
    const dying = await cluster.connect();
    // Their removal takes two time entries.
    const dead = Array.from({ length: limits.timeEntryItems + 100 }, () =>
      dying.lock('job', { ttl: 2_000 }).catch((error) => error.code),
    );
    await sleep(cluster, 20);
    const next = db.lock('job', { ttl });
    cluster.block(/^app2$/, /^s/);
    await dying.close();
    expect(new Set(await Promise.all(dead))).toEqual(new Set(['FLOTILLA_CLOSED']));
    const diedAt = cluster.time.monoMs();
    await held.release();
    expect(await db.tryLock('job', { ttl })).toBeUndefined();
    await next;
    expect(cluster.time.monoMs() - diedAt).toBeLessThan(2_100);
  },
);

for (const [state, waitMs] of [
  ['queued', 100],
  ['in flight', 2],
] as const) {
  scenario(`a closed client gives up a thousand places that are ${state}`, async (cluster, db) => {
    const held = await db.lock('job', { ttl });
    const other = await cluster.connect();
    await other.tryLock('job', { ttl });
    cluster.delayMs = () => 3;
    const waits = Array.from({ length: 1_100 }, () =>
      other.lock('job', { ttl }).catch((error) => error.code),
    );
    await sleep(cluster, waitMs);
    await other.close();
    expect(new Set(await Promise.all(waits))).toEqual(new Set(['FLOTILLA_CLOSED']));
    await held.release();
    await sleep(cluster, 50);
    expect(await db.tryLock('job', { ttl })).toBeDefined();
  });
}

scenario('a waiter that gives up has left the queue when its call ends', async (cluster, db) => {
  const held = await db.lock('job', { ttl });
  const other = await cluster.connect();
  const stop = new AbortController();
  const aborted = other.lock('job', { ttl, signal: stop.signal }).catch((error) => error);
  const late = await other.lock('job', { ttl, timeout: 100 }).catch((error) => error);
  stop.abort();
  expect([late, await aborted]).toMatchObject([
    { code: 'FLOTILLA_DEADLINE', outcome: 'not-applied' },
    { code: 'FLOTILLA_ABORTED', outcome: 'not-applied' },
  ]);
  await other.close();
  await held.release();
  expect(await db.tryLock('job', { ttl })).toBeDefined();
});

scenario('a lock that is granted while its caller gives up is released', async (cluster, db) => {
  await (await db.lock('job', { ttl })).release();
  cluster.delayMs = () => 20;
  await expect(db.lock('job', { ttl, timeout: 30 })).rejects.toMatchObject({ outcome: 'not-applied' });
  expect(await db.exists('flotilla/lock/job')).toBe(false);
});

scenario('any removal of the record wakes the first waiter', async (cluster, db) => {
  const key = 'flotilla/lock/job';
  for (const remove of [
    () => db.deleteRange({ prefix: 'flotilla/lock/' }),
    () => db.atomic({ writes: [{ type: 'delete', key }] }),
    () => db.expire(key, 100),
  ]) {
    // As a client without queues takes the lock.
    await db.put(key, '', { ifAbsent: true, ttl });
    const waiting = db.lock('job', { ttl, timeout: 1_000 });
    await sleep(cluster, 20);
    await remove();
    await (await waiting).release();
  }
});

scenario('scans and watches see the holders of a lock, but not its waiters', async (cluster, db) => {
  const watch = db.watch({ prefix: '' });
  await watch.ready;
  const serve = await lineUp(cluster, db, 'job', 2);
  expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(['flotilla/lock/job']);
  await serve();
  const types: string[] = [];
  for await (const { type } of watch) if (types.push(type) === 6) break;
  expect(types).toEqual(['put', 'delete', 'put', 'delete', 'put', 'delete']);
});

scenario('candidates lead in order of arrival, each with its value', async (cluster, db) => {
  const election = db.election('boss');
  const terms: Promise<Lease>[] = [];
  for (const name of ['a', 'b', 'c']) {
    terms.push(election.campaign(name, { ttl }));
    await sleep(cluster, 20);
  }
  for (const [at, term] of terms.entries()) {
    await using lease = await term;
    const leader = await election.leader();
    expect([leader?.token, ...(leader?.value ?? [])]).toEqual([lease.token, ...utf8Encode('abc'.charAt(at))]);
  }
});

scenario('a denial names the lock and the prefix that it needs', async (cluster) => {
  await secure(cluster);
  const alice = await cluster.connect(credentialOf('alice'));
  const calls = {
    'the lock "b/job" needs read and write permission on the prefix "b/job"': alice.lock('b/job', { ttl }),
    'the lock "job" needs read and write permission on the prefix "b/"': alice
      .namespace('b/')
      .tryLock('job', { ttl }),
    'the election "boss" needs read permission on the prefix "boss"': alice.election('boss').leader(),
  };
  await Promise.all(
    Object.entries(calls).map(([text, call]) =>
      expect(call).rejects.toMatchObject({ ...DENIED, message: expect.stringContaining(text) }),
    ),
  );
  const held = await alice.lock('a/job', { ttl });
  const next = alice.lock('a/job', { ttl, timeout: 1_000 });
  await sleep(cluster, 20);
  await held.release();
  expect((await next).token).toBeGreaterThan(held.token);
});
