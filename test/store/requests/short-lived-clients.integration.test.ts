import type { Db } from '@flotilla/client';
import { sessionLimits } from '@flotilla/wire';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

const ROWS = 64;
const { rowsPerShard } = sessionLimits;
beforeAll(() => void Object.assign(sessionLimits, { rowsPerShard: ROWS }));
afterAll(() => void Object.assign(sessionLimits, { rowsPerShard }));

const start = (): ClusterFixture => ClusterFixture.start({ shardCount: 1, groups: [['s1', 's2', 's3']] });

const sleep = ({ time }: ClusterFixture, ms: number): Promise<void> =>
  new Promise((resolve) => time.set(ms, resolve));

const connect = (cluster: ClusterFixture, user: string): Promise<Db> =>
  cluster.connect(credentialOf(user), cluster.leader(1).id);

/** More clients of alice than the shard has rows, each of which writes once. */
async function crowd(
  cluster: ClusterFixture,
  ending: 'close' | 'vanish',
  open = () => connect(cluster, 'alice'),
): Promise<void> {
  for (let count = 1; count <= ROWS + 10; count++) {
    const db = await open();
    await db.increment('a/hits', 1, { timeout: 100 });
    if (ending === 'close') await db.close();
    cluster.run(20);
  }
}

const writes = {
  write: (db: Db, key: string) => db.append(key, 'x'),
  transaction: (db: Db, key: string) => db.transaction(async (tx) => tx.append(key, 'x')),
};

for (const [kind, write] of Object.entries(writes)) {
  test.each([
    ['alice', 'reply', 'close', 'ok'],
    ['alice', 'request', 'close', 'ok'],
    ['alice', 'reply', 'vanish', 'FLOTILLA_SESSION_EXPIRED unknown'],
    ['bob', 'reply', 'vanish', 'ok'],
    ['bob', 'request', 'vanish', 'ok'],
  ] as const)(`a ${kind} of %s loses its %s while clients of alice %s: %s`, (user, lost, ending, outcome) =>
    start().drive(async (cluster) => {
      await secure(cluster);
      const db = await connect(cluster, user);
      const key = `${user[0]}/key`;
      await db.get(key);
      await sleep(cluster, 50);
      cluster.delayMs = (from, to) =>
        (lost === 'reply' ? to : from) === 'app3' ? Number.POSITIVE_INFINITY : 0.3;
      const result = write(db, key).then(
        () => 'ok',
        (error) => `${error.code} ${error.outcome}`,
      );
      await crowd(cluster, ending);
      cluster.run(2_500);
      cluster.delayMs = () => 0.3;
      cluster.unblock();
      expect(await result).toBe(outcome);
      await write(db, key);
      expect((await db.get(key))?.text()).toBe('xx');
    }),
  );
}

test('idle clients continue after their eviction, and status reports the sessions', () =>
  start().drive(async (cluster) => {
    const root = await secure(cluster);
    const findings = async () =>
      (await root.admin.status()).problems.filter(({ what }) => what.includes('sessions'));
    const [one, other] = [await connect(cluster, 'alice'), await connect(cluster, 'alice')];
    const writeBoth = () => Promise.all([writes.write(one, 'a/key'), writes.transaction(other, 'a/key')]);
    await writeBoth();
    expect(await findings()).toEqual([]);
    await crowd(cluster, 'vanish');
    const before = cluster.time.monoMs();
    await writeBoth();
    expect(cluster.time.monoMs() - before).toBeLessThan(100);
    expect((await root.get('a/key'))?.text()).toBe('xxxx');
    expect(await findings()).toMatchObject([{ severity: 'advice' }]);
  }));

test('a lock is released and taken although both sessions are evicted during an outage', () =>
  start().drive(async (cluster) => {
    const [holder, waiter] = [await cluster.connect(), await cluster.connect()];
    const ttl = 30_000;
    const held = await holder.lock('job', { ttl });
    await waiter.tryLock('job', { ttl });
    cluster.block(/^app[12]$/, /^s/);
    const calls = Promise.all([held.release(), waiter.lock('job', { ttl })]);
    await crowd(cluster, 'vanish', () => cluster.connect());
    cluster.run(2_500);
    cluster.unblock();
    expect((await calls)[1].token).toBeGreaterThan(held.token);
  }));

test('close takes no time while the cluster is unreachable', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.put('key', 'x');
    cluster.block(/^app/, /^s/);
    const before = cluster.time.monoMs();
    await db.close();
    expect(cluster.time.monoMs()).toBe(before);
  }));
