import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// Leases, locks and elections against real stores on virtual time.

const ttl = 3_000;

async function withTwo(program: (first: Db, second: Db, cluster: TestCluster) => Promise<void>, seed = 1) {
  using cluster = testCluster({ seed, shards: 4 });
  const [first, second] = [cluster.client({ name: 'first' }), cluster.client({ name: 'second' })];
  await cluster.run(() => program(first, second, cluster), { withinMs: 600_000 });
  cluster.check();
}

const fenced = (db: Db, check: Parameters<Db['atomic']>[0]['checks'], value: string) =>
  db.atomic({ checks: check ?? [], writes: [{ type: 'put', key: 'resource', value }] });

test('a lease outlives its TTL until it is released, also through a failover', () =>
  withTwo(async (first, second, cluster) => {
    const lease = await first.lease('node/1', 'up', { ttl });
    cluster.kill(cluster.leaderOf('node/1') as string);
    await cluster.advance(4 * ttl);
    expect(lease.signal.aborted).toBe(false);
    await expect(second.lease('node/1', 'up', { ttl })).rejects.toMatchObject({ code: 'FLOTILLA_CONFLICT' });
    await lease.release();
    expect(lease.signal.aborted).toBe(true);
    expect((await second.lease('node/1', 'up', { ttl })).token).toBeGreaterThan(lease.token);
  }));

test('a waiter gets a released lock without waiting for its next poll', () =>
  withTwo(async (first, second, cluster) => {
    let holder = await first.lock('job', { ttl });
    for (const db of [second, first, second]) {
      const waiting = db.lock('job', { ttl });
      await cluster.advance(1_500);
      const releasedAt = cluster.now();
      await holder.release();
      holder = await waiting;
      expect(cluster.now() - releasedAt).toBeLessThan(100);
    }
  }));

test('a partitioned holder gives up before its successor starts, and cannot disturb it', () =>
  withTwo(async (first, second, cluster) => {
    const old = await first.lock('job', { ttl });
    cluster.partition(['first'], cluster.stores);
    const next = await second.lock('job', { ttl });
    expect(old.signal.reason).toMatchObject({ code: 'FLOTILLA_LEASE_LOST' });
    await fenced(second, [next.check], 'second');
    cluster.heal();
    await expect(fenced(first, [old.check], 'first')).rejects.toThrow('it was lost');
    await old.release();
    await cluster.advance(2 * ttl);
    expect([next.signal.aborted, (await first.get('resource'))?.text()]).toEqual([false, 'second']);
  }));

test('a holder whose record was replaced notices at its next renewal and leaves the new one alone', () =>
  withTwo(async (first, second, cluster) => {
    const old = await first.lease('k', 'first', { ttl });
    await second.delete('k');
    await second.put('k', 'second');
    await cluster.advance(ttl / 2);
    expect(old.signal.aborted).toBe(true);
    await old.release();
    expect((await second.get('k'))?.text()).toBe('second');
  }));

test('a grant that arrives too late is not returned', () =>
  withTwo(async (first, _, cluster) => {
    await first.put('k', 'warm');
    await first.delete('k');
    for (const store of cluster.stores) cluster.slow('first', store, 900);
    await expect(first.lease('k', 'v', { ttl: 2_000 })).rejects.toThrow('granted too late');
  }));

test.each(['timeout', 'signal'])('a lease granted after the %s of its caller is released', (limit) =>
  withTwo(async (first, second, cluster) => {
    await first.delete('k');
    for (const store of cluster.stores) cluster.slow('first', store, 200);
    const stop = new AbortController();
    const limits = limit === 'timeout' ? { timeout: 300 } : { signal: stop.signal };
    const failing = first.lease('k', 'v', { ttl: 60_000, ...limits }).catch((error) => error.outcome);
    await cluster.advance(300);
    stop.abort();
    expect([await failing, await second.exists('k')]).toEqual(['unknown', true]);
    await cluster.advance(1_000);
    expect(await second.exists('k')).toBe(false);
  }),
);

test('waiting ends with the timeout, the signal or the client', () =>
  withTwo(async (first, second, cluster) => {
    const held = await first.lock('job', { ttl });
    await expect(second.lock('job', { ttl, timeout: 2_000 })).rejects.toThrow('stayed locked');
    const stop = new AbortController();
    const codes = Promise.all(
      [{ signal: stop.signal }, {}].map((more) =>
        second.lock('job', { ttl, ...more }).catch((error) => error.code),
      ),
    );
    await cluster.advance(20_000);
    stop.abort();
    await cluster.advance(1);
    await second.close();
    expect(await codes).toEqual(['FLOTILLA_ABORTED', 'FLOTILLA_CLOSED']);
    await first.close();
    expect(held.signal.aborted).toBe(true);
  }));

test.each([[undefined], [{}], [{ ttl: 30 }], [5_000]])('the options %j are rejected', (options) =>
  withTwo(async (db) => {
    await expect(db.lock('job', options as never)).rejects.toMatchObject({
      code: 'FLOTILLA_INVALID_ARGUMENT',
    });
  }),
);

test('a registration returns after a loss with a new token, until it is released', () =>
  withTwo(async (first, second, cluster) => {
    const registration = await first.register('node/1', 'up', { ttl });
    const { token, signal } = registration;
    const events: unknown[] = [];
    for (const name of ['lost', 'registered', 'close'] as const)
      registration.on(name, (value) => events.push(value));
    cluster.partition(['first'], cluster.stores);
    await cluster.advance(10 * ttl);
    expect([signal.aborted, await second.exists('node/1')]).toEqual([true, false]);
    cluster.heal();
    await cluster.advance(4 * ttl);
    const record = await second.get('node/1');
    expect([record?.text(), record?.createVersion, registration.signal.aborted]).toEqual([
      'up',
      registration.token,
      false,
    ]);
    expect(registration.token).toBeGreaterThan(token);
    await fenced(first, [registration.check], 'first');
    await registration.release();
    await cluster.advance(ttl);
    expect(await second.exists('node/1')).toBe(false);
    expect(events).toEqual([signal.reason, registration.token, undefined]);
  }));

test('a registration waits while another record has its key, and stops with its client', () =>
  withTwo(async (first, second, cluster) => {
    const registration = await first.register('node/1', 'first', { ttl });
    await expect(second.register('node/1', 'second', { ttl })).rejects.toMatchObject({
      code: 'FLOTILLA_CONFLICT',
    });
    await second.delete('node/1');
    const other = await second.lease('node/1', 'second', { ttl });
    await cluster.advance(2 * ttl);
    expect([registration.signal.aborted, other.signal.aborted]).toEqual([true, false]);
    await other.release();
    await cluster.advance(100);
    expect((await second.get('node/1'))?.text()).toBe('first');
    const closed = new Promise((resolve) => registration.on('close', resolve));
    await first.close();
    expect(await closed).toMatchObject({ code: 'FLOTILLA_CLOSED' });
  }));

test.each(['lease', 'register'] as const)(
  '%s with wait succeeds a crashed holder, but not a running one',
  (call) =>
    withTwo(async (first, second, cluster) => {
      const old = await first[call]('node/1', 'first', { ttl });
      await expect(second[call]('node/1', 'second', { ttl })).rejects.toThrow('pass wait: true');
      const restart = () => second[call]('node/1', 'second', { ttl, wait: true, timeout: 2 * ttl });
      await expect(restart()).rejects.toMatchObject({ name: 'DeadlineError', outcome: 'not-applied' });
      expect(old.signal.aborted).toBe(false);
      await first.close();
      expect((await restart()).token).toBeGreaterThan(old.token);
      await cluster.advance(2 * ttl);
      expect((await second.get('node/1'))?.text()).toBe('second');
    }),
);

test('an observer sees each leader once, in order', () =>
  withTwo(async (first, second, cluster) => {
    const seen: unknown[] = [];
    const observing = (async () => {
      for await (const leader of cluster.client().election('boss').observe()) {
        seen.push(leader && new TextDecoder().decode(leader.value));
        if (seen.length === 4) break;
      }
    })();
    for (const [db, name] of [
      [first, 'a'],
      [second, 'b'],
    ] as const) {
      await cluster.advance(ttl);
      await using term = await db.election('boss').campaign(name, { ttl });
      expect((await second.election('boss').leader())?.token).toBe(term.token);
      await cluster.advance(ttl);
    }
    await observing;
    expect(seen).toEqual([undefined, 'a', undefined, 'b']);
  }));

test.each([1, 2, 3])('fenced increments are never lost through faults (seed %i)', (seed) =>
  withTwo(async (first, second, cluster) => {
    const storm = cluster.storm(10_000);
    const tokens: number[] = [];
    await Promise.all(
      [first, second].map(async (db) => {
        for (let round = 0; round < 6; round++) {
          await using lock = await db.lock('counter', { ttl: 2_000 });
          // Only the lock protects this read-modify-write.
          const before = (await db.get('resource', { timeout: 60_000 }))?.text() ?? '';
          await cluster.advance(cluster.random() * 1_500);
          await fenced(db, [lock.check], `${before} ${lock.token}`).then(
            () => tokens.push(lock.token),
            () => {},
          );
        }
      }),
    );
    await storm;
    const stored = ((await first.get('resource'))?.text() ?? '').trim().split(' ').map(Number);
    expect(tokens.length).toBeGreaterThan(3);
    expect(stored).toEqual(expect.arrayContaining(tokens));
    expect(stored).toEqual(stored.toSorted((left, right) => left - right));
  }, seed),
);
