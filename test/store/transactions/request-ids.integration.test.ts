import { type AtomicRequest, type Db, FlotillaError } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { credentialOf, DENIED, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

const REUSED = { code: 'FLOTILLA_REQUEST_ID_REUSED', outcome: 'not-applied' };
const CANCELLED = { code: 'FLOTILLA_REQUEST_CANCELLED', outcome: 'not-applied' };
const add = (key: string, by = 1): AtomicRequest => ({ writes: [{ type: 'increment', key, by, min: 0 }] });

async function withClients(program: (db: Db, other: Db, cluster: TestCluster) => Promise<void>, seed = 1) {
  using cluster = testCluster({ seed, shards: 8 });
  await cluster.run(() => program(cluster.client(), cluster.client(), cluster), { withinMs: 600_000 });
  cluster.check();
}

test('a repeat succeeds although the first call has invalidated its check or its bound', () =>
  withClients(async (db, other) => {
    for (let at = 0; at < 8; at++) {
      const key = `k${at}`;
      const requests = { create: { checks: [{ key, version: 0 }], ...add(key) }, take: add(key, -1) };
      for (const [name, request] of Object.entries(requests)) {
        const options = { applyOnce: true, requestId: `${name}${at}` } as const;
        expect(await db.atomic(request, options)).toEqual({ repeated: false, increments: [] });
        expect(await other.atomic(request, { ...options, results: true })).toEqual({
          repeated: true,
          increments: [],
        });
        await expect(other.atomic(add(key, 2), options)).rejects.toMatchObject(REUSED);
      }
      expect((await db.get(key))?.text()).toBe('0');
    }
  }));

test('a failure leaves the ID unused, and settle is final', () =>
  withClients(async (db, other) => {
    await expect(db.atomic(add('n', -1), { applyOnce: true, requestId: 'a' })).rejects.toThrow('bounds');
    await db.atomic(add('n'), { applyOnce: true, requestId: 'a', requestTtl: 86_400_000 });
    for (const client of [other, db]) {
      expect([await client.settle('a'), await client.settle('b')]).toEqual(['applied', 'not-applied']);
      await expect(db.atomic(add('n'), { applyOnce: true, requestId: 'b' })).rejects.toMatchObject(CANCELLED);
      await db.deleteRange({ prefix: '' });
    }
    expect(await db.ttl('flotilla/request/a')).toBeCloseTo(86_400_000, -4);
    expect(await db.ttl('flotilla/request/b')).toBe(Number.POSITIVE_INFINITY);
    await db.atomic(add('n'), { applyOnce: true, requestId: 'c' });
    expect(await db.ttl('flotilla/request/c')).toBe(Number.POSITIVE_INFINITY);
    // Clients of other versions must compute the same value.
    expect((await db.get('flotilla/request/a'))?.text()).toBe(
      'applied 8e2b02e4243cdb9c82fa5fc99ebc5bab8d00058f4d4e98286b77cfceec903b30',
    );
  }));

test('a hundred callers apply one ID once, and a hundred IDs on one key all apply', () =>
  withClients(async (db, other) => {
    const hundred = <T>(call: (client: Db, at: number) => Promise<T>) =>
      Promise.all(Array.from({ length: 100 }, (_, at) => call(at % 2 ? db : other, at)));
    for (const requestId of ['a', 'b', 'c', 'd']) {
      const results = await hundred((client) => client.atomic(add('n'), { applyOnce: true, requestId }));
      expect(results.filter(({ repeated }) => !repeated)).toHaveLength(1);
    }
    await hundred((client, at) => client.atomic(add('n'), { applyOnce: true, requestId: `add${at}` }));
    await hundred((client, at) =>
      client.transaction(async (tx) => tx.put('n', `${Number((await tx.get('n'))?.text()) + 1}`), {
        applyOnce: true,
        requestId: `put${at}`,
      }),
    );
    expect((await db.get('n'))?.text()).toBe('204');
  }));

test('namespaces have their own IDs and contain no receipts', () =>
  withClients(async (db) => {
    for (const prefix of ['a/', 'b/']) {
      const space = db.namespace(prefix);
      expect(await space.atomic(add('n'), { applyOnce: true, requestId: '1' })).toMatchObject({
        repeated: false,
      });
      expect(await space.deleteRange({ prefix: '' })).toEqual({ deleted: 1 });
      expect(await space.settle('1')).toBe('applied');
      expect(await db.atomic(add(`${prefix}n`), { applyOnce: true, requestId: `${prefix}1` })).toMatchObject({
        repeated: true,
      });
    }
  }));

test('transactions and views apply once, even if the body of the repeat throws', () =>
  withClients(async (db) => {
    const view = db.json<number>('v/');
    const raise = (requestId: string) =>
      view.transaction(
        async (tx) => {
          const value = (await tx.get('n'))?.value ?? 0;
          if (value === 2) throw new Error('full');
          tx.put('n', value + 1);
          return value;
        },
        { applyOnce: true, requestId },
      );
    for (const value of [0, 1]) {
      expect(await raise(`r${value}`)).toEqual({ repeated: false, increments: [], value });
      expect(await raise(`r${value}`)).toEqual({ repeated: true, increments: [] });
    }
    await expect(raise('r2')).rejects.toThrow('full');
    expect(await db.settle('r1')).toBe('applied');
    for (const repeated of [false, true]) {
      const tx = db.begin({ applyOnce: true, requestId: 'open' });
      tx.increment('v/n');
      expect(await tx.commit()).toMatchObject({ repeated });
    }
    expect((await view.get('n'))?.value).toBe(3);
  }));

test('an invalid or misplaced ID is refused', () =>
  withClients(async (db) => {
    const invalid = [
      ...[undefined, null, '', 7, 'x'.repeat(1008), '\ud800'].map((requestId) => ({
        applyOnce: true,
        requestId,
      })),
      ...[{ requestID: 'a' }, { request_id: 'a' }, { idempotencyKey: 'a' }, { requestTtl: 3_600_000 }].map(
        (options) => ({ applyOnce: true, ...options }),
      ),
      { requestId: 'a' },
      { applyOnce: false, requestId: 'a' },
      { applyOnce: 'a' },
      { applyonce: true, requestId: 'a' },
      { applyOnce: true, requestId: 'a', requestTtl: 3_599_999 },
    ];
    for (const options of invalid)
      await expect(db.atomic(add('n'), options as never)).rejects.toMatchObject({
        code: 'FLOTILLA_INVALID_ARGUMENT',
      });
    expect(await db.count()).toBe(0);
    expect(await db.settle('x'.repeat(1007))).toBe('not-applied');
  }));

test('a role covers the IDs that start with its prefix', () =>
  ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
    await (await secure(cluster)).admin.auth.grantRole('bob', { read: ['f'], write: ['f'] });
    const alice = await cluster.connect(credentialOf('alice'));
    const bob = await cluster.connect(credentialOf('bob'));
    await alice.atomic(add('a/n'), { applyOnce: true, requestId: 'a/1' });
    expect(await alice.namespace('a/').settle('1')).toBe('applied');
    const denied = { ...DENIED, message: expect.stringContaining('must start with a prefix') };
    await expect(bob.atomic(add('b/n'), { applyOnce: true, requestId: 'a/2' })).rejects.toMatchObject(denied);
    await expect(bob.settle('a/2')).rejects.toMatchObject(denied);
    await expect(bob.delete('flotilla/request/a/1')).rejects.toMatchObject(DENIED);
    expect(await bob.get('b/n')).toBeUndefined();
  }));

test.each([1, 2, 3])(
  'under faults, exactly the IDs that settle as applied are applied, once: seed %i',
  { tags: 'release' },
  (seed) =>
    withClients(async (db, other, cluster) => {
      const ledgers = [1, 2].map(
        (gid) => [...'abcdefghijklmnop'].find((key) => cluster.groupOf(key) === gid) as string,
      );
      const answers = new Map<string, string>();
      const seen = new Set<string>();
      const endsAt = cluster.now() + 8_000;
      const send = async (client: Db, requestId: string): Promise<string> => {
        await cluster.advance(cluster.random() * 20);
        const writes = ledgers.map((key) => ({ type: 'append' as const, key, value: `${requestId} ` }));
        try {
          const timeout = Math.ceil(1_000 ** cluster.random());
          return (await client.atomic({ writes }, { applyOnce: true, requestId, timeout })).repeated
            ? 'repeated'
            : 'first';
        } catch (error) {
          if (!(error instanceof FlotillaError) || error.code === REUSED.code) throw error;
          return error.code === CANCELLED.code ? 'cancelled' : error.outcome;
        }
      };
      const work = async (name: string): Promise<void> => {
        for (let at = 0; cluster.now() < endsAt || at < 30; at++) {
          const id = `${name}${at}`;
          const settling = cluster
            .advance(cluster.random() * 60)
            .then(() => other.settle(id, { timeout: 60_000 }));
          const [answer, ...ends] = await Promise.all([settling, send(db, id), send(other, id)]);
          answers.set(id, answer);
          for (const end of ends) seen.add(end);
          expect(ends).not.toEqual(['first', 'first']);
          for (const end of answer === 'applied' ? ['cancelled'] : ['first', 'repeated'])
            expect(ends).not.toContain(end);
          await cluster.advance(100);
        }
      };
      const reshape = async (): Promise<void> => {
        await cluster.advance(1_000);
        await db.admin.doubleShards({ from: 8, timeout: 60_000 });
      };
      await Promise.all([
        cluster.advance(1_050).then(() => cluster.storm(7_000)),
        reshape(),
        ...['x', 'y', 'z'].map(work),
      ]);
      await cluster.advance(10_000);
      const applied = [...answers.keys()].filter((id) => answers.get(id) === 'applied').sort();
      for (const record of await db.getMany(ledgers))
        expect(record?.text().trim().split(' ').sort()).toEqual(applied);
      expect(await Promise.all([...answers.keys()].map((id) => db.settle(id)))).toEqual([
        ...answers.values(),
      ]);
      expect([...seen]).toEqual(expect.arrayContaining(['first', 'repeated', 'cancelled', 'unknown']));
    }, seed),
);
