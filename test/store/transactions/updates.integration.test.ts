import { type Db, OutOfRangeError, type Write } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { credentialOf, DENIED, secure, tokenOf } from '../../support/store/auth.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

// Increments and appends, which need no read, against real stores on virtual time.

/** `a` and `b` are in different groups. */
async function withGroups(program: (db: Db, a: string, b: string, cluster: TestCluster) => Promise<void>) {
  using cluster = testCluster({ shards: 8, clockDrift: false });
  const names = Array.from({ length: 32 }, (_, at) => `k${at}`);
  const [a, b] = [1, 2].map((gid) => names.find((key) => cluster.groupOf(key) === gid)) as [string, string];
  await cluster.run(() => program(cluster.client(), a, b, cluster), { withinMs: 600_000 });
  cluster.check();
}

async function texts(db: Db, ...keys: string[]) {
  return (await db.getMany(keys)).map((record) => record?.text());
}

test('the writes of one key apply in order, in the home and in a participant', () =>
  withGroups(async (db, a, b) => {
    await db.putMany({ [a]: '1', [b]: '1' });
    const changes = (key: string): Write[] => [
      { type: 'increment', key },
      { type: 'append', key, value: '0' },
      { type: 'increment', key, by: 2n ** 60n },
    ];
    await db.atomic({ writes: [...changes(a), ...changes(b)] });
    expect(await texts(db, a, b)).toEqual([`${2n ** 60n + 20n}`, `${2n ** 60n + 20n}`]);
    await db.atomic({
      writes: [
        { type: 'delete', key: a },
        { type: 'increment', key: a, by: -3 },
        { type: 'append', key: b, value: 'x' },
        { type: 'delete', key: b },
      ],
    });
    expect(await texts(db, a, b)).toEqual(['-3', undefined]);
  }));

test('a write that cannot be applied fails the whole transaction', () =>
  withGroups(async (db, a, b) => {
    const cases = [
      ['FLOTILLA_OUT_OF_RANGE', '1', { type: 'increment', by: -2, min: 0 }],
      ['FLOTILLA_OUT_OF_RANGE', '1', { type: 'increment', max: 1n }],
      ['FLOTILLA_NOT_A_NUMBER', 'one', { type: 'increment' }],
      ['FLOTILLA_OVERFLOW', '9223372036854775807', { type: 'increment' }],
      ['FLOTILLA_VALUE_TOO_LARGE', 'x', { type: 'append', value: new Uint8Array(1_048_576) }],
    ] as const;
    for (const [code, value, write] of cases) {
      for (const [key, other] of [[a, b] as const, [b, a] as const]) {
        await db.putMany({ [key]: value, [other]: '0' });
        // The later put does not hide the failure.
        const writes: Write[] = [
          { type: 'increment', key: other },
          { ...write, key },
          { type: 'put', key, value: 'new' },
        ];
        const message = expect.stringContaining(`"${key}"`);
        await expect(db.atomic({ writes })).rejects.toMatchObject({ code, message, outcome: 'not-applied' });
        expect(await texts(db, key, other)).toEqual([value, '0']);
      }
    }
  }));

test('a failed check or a stale read takes precedence over a bound', () =>
  withGroups(async (db, a, b) => {
    for (const [stock, order] of [[a, b] as const, [b, a] as const]) {
      await db.putMany({ [stock]: '3', [order]: '9' });
      const writes: Write[] = [{ type: 'increment', key: stock, by: -4, min: 0 }];
      const repeated = db.atomic({ checks: [{ key: order, version: 0 }], writes });
      await expect(repeated).rejects.toMatchObject({ code: 'FLOTILLA_CONFLICT', key: order });
      await db.transaction(async (tx) => {
        const amount = Number((await tx.get(order))?.text());
        if (amount === 9) await db.put(order, '2');
        tx.increment(stock, -amount, { min: 0 });
      });
      expect(await texts(db, stock)).toEqual(['1']);
    }
  }));

test('reads and scans see the own increments and appends', () =>
  withGroups(async (db) => {
    await db.putMany({ p1: '5', p2: 'a' });
    await using tx = db.begin();
    tx.increment('p1', 2);
    tx.append('p2', 'b');
    tx.increment('p3');
    expect((await tx.get('p1'))?.text()).toBe('7');
    tx.increment('p1');
    expect((await tx.getMany(['p1', 'p3'])).map((record) => record?.text())).toEqual(['8', '1']);
    expect(await Array.fromAsync(tx.scan({ prefix: 'p' }), (each) => each.text())).toEqual(['8', 'ab', '1']);
    await tx.commit();
    expect(await texts(db, 'p1', 'p2', 'p3')).toEqual(['8', 'ab', '1']);
  }));

test('an initial TTL is set only with the key, and later changes keep it', () =>
  withGroups(async (db, a, b, cluster) => {
    const count = async (): Promise<void> => {
      await db.atomic({ writes: [a, b].map((key) => ({ type: 'increment', key, initialTtl: 1_000 })) });
      await db.increment('plain', 1, { initialTtl: 1_000 });
      await db.append('text', 'x', { initialTtl: 1_000 });
    };
    await count();
    await cluster.advance(600);
    await count();
    expect(await texts(db, a, b, 'plain', 'text')).toEqual(['2', '2', '2', 'xx']);
    await cluster.advance(600);
    await count();
    expect(await texts(db, a, b, 'plain', 'text')).toEqual(['1', '1', '1', 'x']);
    expect(await db.ttl(b)).toBeLessThanOrEqual(1_000);
    await db.atomic({ writes: [{ type: 'increment', key: b, ttl: 9_000 }] });
    expect(await db.ttl(b)).toBeGreaterThan(8_000);
  }));

test('a plain increment takes bounds, and other writes refuse them', () =>
  withGroups(async (db, a) => {
    expect((await db.increment(a, 2, { max: 2 })).value).toBe(2);
    await expect(db.increment(a, 1, { max: 2 })).rejects.toThrow(OutOfRangeError);
    await expect(db.put(a, '', { min: 0 } as never)).rejects.toThrow('"min" is not an option of this write');
    expect(await texts(db, a)).toEqual(['2']);
  }));

test('an increment in a transaction needs the read permission, as a plain one does', () =>
  ClusterFixture.start({ shardCount: 1, groups: [['s1', 's2', 's3']] }).drive(async (cluster) => {
    const { auth } = (await secure(cluster)).admin;
    await auth.addRole('drop', { write: ['c/'] });
    await auth.addUser('carol', { roles: ['drop'], tokens: [tokenOf('carol')] });
    const carol = await cluster.connect(credentialOf('carol'));
    await carol.atomic({ writes: [{ type: 'put', key: 'c/n', value: '1' }] });
    await expect(carol.atomic({ writes: [{ type: 'increment', key: 'c/n' }] })).rejects.toMatchObject(DENIED);
  }));

test('a commit returns the result of each increment, in order', () =>
  withGroups(async (db, a, b) => {
    const large = -(2n ** 62n);
    const writes: Write[] = [
      { type: 'increment', key: b, by: 2 },
      { type: 'increment', key: a, by: large },
      { type: 'append', key: b, value: '0' },
      { type: 'increment', key: b },
    ];
    expect((await db.atomic({ writes }, { results: true })).increments).toEqual([
      { key: b, value: 2, text: '2' },
      expect.objectContaining({ key: a, text: `${large}` }),
      { key: b, value: 21, text: '21' },
    ]);
    const many = (count: number) =>
      db.namespace('n/').transaction(
        async (tx) => {
          for (let at = 0; at < count; at++) tx.increment('k');
          return 'done';
        },
        { results: true },
      );
    await expect(many(101)).rejects.toThrow('limit 100');
    const { value, increments } = await many(100);
    expect([value, increments.at(-1)]).toEqual(['done', { key: 'k', value: 100, text: '100' }]);
  }));

test('results follow one serial order, among shared increments and under faults', () =>
  withGroups(async (db, a, b, cluster) => {
    const writes = [a, b].map((key): Write => ({ type: 'increment', key }));
    const call = async (_: unknown, at: number) => {
      await cluster.advance(500 * (at % 5));
      return (await db.atomic({ writes }, { results: at % 2 === 0, timeout: 120_000 })).increments;
    };
    const [results] = await Promise.all([
      Promise.all(Array.from({ length: 200 }, call)),
      cluster.storm(3_000),
    ]);
    const [left, right] = [0, 1].map((at) => results.flatMap((each) => each[at]?.value ?? []));
    expect(left).toEqual(right);
    expect(new Set(left).size).toBe(100);
    expect(await texts(db, a, b)).toEqual(['200', '200']);
  }));

test('a violated bound reports the current value', () =>
  withGroups(async (db, a, b) => {
    await db.putMany({ [a]: '3', [b]: '3' });
    const error = {
      current: 3,
      details: { current: '3' },
      message: expect.stringContaining('outside its bounds'),
    };
    for (const short of [a, b]) {
      const writes = [a, b].map(
        (key): Write => ({ type: 'increment', key, by: key === short ? -4 : 1, min: 0 }),
      );
      await expect(db.atomic({ writes })).rejects.toMatchObject({ ...error, key: short });
    }
    await expect(db.increment(a, -4, { min: 0 })).rejects.toMatchObject(error);
    await expect(db.increment('absent', -1, { min: 0 })).rejects.toMatchObject({ current: 0 });
  }));

test('the first call of a client reports the current value too', () =>
  withGroups(async (db, key, _, cluster) => {
    await expect(db.increment(key, -1, { min: 0 })).rejects.toMatchObject({ current: 0 });
    const writes: Write[] = [{ type: 'increment', key, by: -1, min: 0 }];
    await expect(cluster.client().atomic({ writes })).rejects.toMatchObject({ current: 0 });
  }));
