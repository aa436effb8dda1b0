import { ConflictError, type Db, type Tx } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// Transactions of the public client against real stores on virtual time.

type Program = (db: Db, keys: { a: string; a2: string; b: string }, cluster: TestCluster) => Promise<void>;

/** `a` and `a2` are in one group, `b` is in the other. */
async function withGroups(program: Program, seed = 1) {
  using cluster = testCluster({ seed, shards: 8 });
  const names = Array.from({ length: 32 }, (_, at) => `k${at}`);
  const [a, a2] = names.filter((key) => cluster.groupOf(key) === 1) as [string, string];
  const b = names.find((key) => cluster.groupOf(key) === 2) as string;
  await cluster.run(() => program(cluster.client({ name: 'app' }), { a, a2, b }, cluster), {
    withinMs: 600_000,
  });
  cluster.check();
}

async function texts(from: Db | Tx, keys: string[]) {
  return (await from.getMany(keys)).map((record) => record?.text());
}

async function listing(records: AsyncIterable<{ key: string; text(): string }>) {
  return (await Array.fromAsync(records)).map((record) => `${record.key}=${record.text()}`);
}

async function transfer(tx: Tx, from: string, to: string) {
  const [source, target] = await texts(tx, [from, to]);
  tx.put(from, `${Number(source) - 1}`);
  tx.put(to, `${Number(target) + 1}`);
}

test('atomic writes all keys or none, within a group and across groups', () =>
  withGroups(async (db, { a, a2, b }) => {
    const put = (key: string, value: string) => ({ type: 'put', key, value }) as const;
    await db.atomic({ checks: [{ key: b, version: 0 }], writes: [put(a, '1'), put(a2, '1'), put(b, '1')] });
    for (const key of [a, b]) {
      const refused = db.atomic({ checks: [{ key, value: 'other' }], writes: [put(a, '2'), put(b, '2')] });
      await expect(refused).rejects.toMatchObject({ code: 'FLOTILLA_CONFLICT', key, outcome: 'not-applied' });
    }
    await db.atomic({ checks: [{ key: a, value: '1' }], writes: [{ type: 'delete', key: a2 }] });
    expect(await texts(db, [a, a2, b])).toEqual(['1', undefined, '1']);
  }));

test('reads are repeatable and include the own writes', () =>
  withGroups(async (db) => {
    await db.putMany({ p1: 'a', p2: 'b', p3: 'c', p5: 'e' });
    await using tx = db.begin();
    expect((await tx.get('p1'))?.text()).toBe('a');
    tx.delete('p2');
    tx.put('p4', 'own');
    await db.delete('p1');
    expect(await tx.get('p4')).toMatchObject({ key: 'p4', version: 0 });
    expect(await listing(tx.scan({ prefix: 'p', limit: 3 }))).toEqual(['p1=a', 'p3=c', 'p4=own']);
    await db.putMany({ p3: 'changed', p31: 'phantom' });
    expect(await listing(tx.scan({ prefix: 'p', reverse: true }))).toEqual([
      'p5=e',
      'p4=own',
      'p3=c',
      'p1=a',
    ]);
    expect(await tx.get('p31')).toBeUndefined();
    await expect(tx.commit()).rejects.toBeInstanceOf(ConflictError);
    expect(() => tx.put('p4', 'late')).toThrow('has ended');
    expect(await db.exists('p4')).toBe(false);
  }));

test.each([
  ['an insert', true, (db: Db) => db.put('p2', 'x')],
  ['an overwrite', true, (db: Db) => db.put('p1', 'x')],
  ['a delete', true, (db: Db) => db.delete('p3')],
  ['an insert beyond the limit', false, (db: Db) => db.put('p4', 'x')],
])('%s after a scan: conflict %s', (_, conflicts, change) =>
  withGroups(async (db) => {
    await db.putMany({ p1: 'a', p3: 'c', p5: 'e' });
    const tx = db.begin();
    expect(await listing(tx.scan({ prefix: 'p', limit: 2 }))).toEqual(['p1=a', 'p3=c']);
    tx.put('sum', 'ac');
    await change(db);
    expect(
      await tx.commit().then(
        () => false,
        (error) => error instanceof ConflictError,
      ),
    ).toBe(conflicts);
    expect(await db.exists('sum')).toBe(!conflicts);
  }),
);

test('a limited scan continues past a record that the body deletes, and claims nothing beyond its end', () =>
  withGroups(async (db) => {
    await db.putMany({ p1: 'a', p2: 'b', p3: 'c', p4: 'd' });
    await using tx = db.begin();
    const seen: string[] = [];
    for await (const { key } of tx.scan({ prefix: 'p', limit: 2 })) {
      seen.push(key);
      tx.delete('p2');
    }
    expect([seen, (await tx.get('p4'))?.text()]).toEqual([['p1', 'p3'], 'd']);
  }));

test('a starved reader releases its reservation when it ends', () =>
  withGroups(async (db, { a, b }, cluster) => {
    await db.putMany({ [a]: '0', [b]: '0' });
    let runs = 0;
    await db.transaction(async (tx) => {
      await tx.getMany([a, b]);
      if (++runs <= 3) await db.increment(a);
    });
    const startedAt = cluster.now();
    await db.increment(a);
    expect([runs, cluster.now() - startedAt < 300]).toEqual([4, true]);
  }));

test('a read-only transaction that times out has applied nothing', () =>
  withGroups(async (db, { a, a2 }, cluster) => {
    const tx = db.begin({ timeout: 500 });
    await tx.getMany([a, a2]);
    cluster.partition(['app'], cluster.stores);
    await expect(tx.commit()).rejects.toMatchObject({ outcome: 'not-applied' });
  }));

test('a commit does not wait behind writes that fill the session window', async () => {
  using cluster = testCluster({ stores: 1, groups: 1, shards: 2, record: false });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.put('warm', '');
    const startedAt = cluster.now();
    const puts = Array.from({ length: 4_200 }, (_, at) => db.put(`k${at}`, ''));
    await db.atomic({ writes: [{ type: 'put', key: 'k', value: '' }] });
    expect(cluster.now() - startedAt).toBeLessThan(200);
    await Promise.all(puts);
  });
});

test('a body that throws is run again only if it saw inconsistent data', () =>
  withGroups(async (db, { a, b }) => {
    await db.putMany({ [a]: '5', [b]: '5' });
    let runs = 0;
    const audit = db.transaction(async (tx) => {
      const first = Number((await tx.get(a))?.text());
      if (++runs === 1) await db.transaction((other) => transfer(other, a, b));
      throw new Error(`total ${first + Number((await tx.get(b))?.text())}`);
    });
    await expect(audit).rejects.toThrow('total 10');
    expect(runs).toBe(2);
  }));

test('a failed explicit check is not retried', () =>
  withGroups(async (db, { a, b }) => {
    let runs = 0;
    const run = db.transaction(async (tx) => {
      runs++;
      tx.check({ key: b, createVersion: 7 });
      tx.put(a, 'x');
    });
    await expect(run).rejects.toMatchObject({ code: 'FLOTILLA_CONFLICT', key: b });
    expect([runs, await db.exists(a)]).toEqual([1, false]);
  }));

test('a transaction over a limit fails clearly and applies nothing', () =>
  withGroups(async (db) => {
    const puts = (count: number, value: Uint8Array) =>
      Array.from({ length: count }, (_, at) => ({ type: 'put', key: `{big}${at}`, value }) as const);
    await expect(db.atomic({ writes: puts(10_001, new Uint8Array(1)) })).rejects.toThrow(
      '10001 writes (limit 10000)',
    );
    await expect(db.atomic({ writes: puts(3, new Uint8Array(1_000_000)) })).rejects.toThrow('limit 2');
    expect(await db.count()).toBe(0);
    const large = puts(17, new Uint8Array(1_048_576));
    await db.putMany(large.map(({ key, value }) => [key, value] as const));
    const deletes = large.map(({ key }) => ({ type: 'delete', key }) as const);
    await expect(db.atomic({ writes: deletes })).rejects.toMatchObject({
      reason: 'transaction-too-large',
      outcome: 'not-applied',
    });
    expect(await db.count()).toBe(17);
    let scanned = 0;
    const scan = db.transaction(async (tx) => {
      for await (const _ of tx.scan({ prefix: '{big}' })) scanned++;
    });
    await expect(scan).rejects.toThrow('scanned more than 16');
    expect(scanned).toBe(16);
    await db.atomic({
      writes: puts(10_000, new Uint8Array(1)).map((write) => ({ ...write, key: `s${write.key}` })),
    });
    expect(await db.count()).toBe(10_017);
  }));

test.each([
  { check: [{ key: 'k', version: 0 }], writes: [] },
  { checks: [{ key: 'k', ifVersion: 0 }], writes: [] },
  { checks: [{ key: 'k', version: undefined }], writes: [] },
  { writes: [{ type: 'put', key: 'k', value: 'v', ifAbsent: true }] },
  { writes: [{ type: 'set', key: 'k', value: 'v' }] },
  { writes: [{ type: 'increment', key: 'k', value: 5 }] },
  { writes: [{ type: 'increment', key: 'k', by: '5' }] },
  { writes: [{ type: 'increment', key: 'k', by: 0.5 }] },
  { writes: [{ type: 'increment', key: 'k', minimum: 0 }] },
  { writes: [{ type: 'increment', key: 'k', min: null }] },
  { writes: [{ type: 'increment', key: 'k', min: 2, max: 1 }] },
  { writes: [{ type: 'increment', key: 'k', ttl: 1, initialTtl: 1 }] },
  { writes: [{ type: 'append', key: 'k' }] },
])('atomic(%j) is rejected', (request) =>
  withGroups(async (db) => {
    await expect(db.atomic(request as never)).rejects.toMatchObject({ code: 'FLOTILLA_INVALID_ARGUMENT' });
  }),
);

test('all callers on few accounts make progress, and the total stays exact', () =>
  withGroups(async (db, { a, a2, b }) => {
    const accounts = [a, a2, b];
    await db.putMany(accounts.map((key) => [key, '100'] as const));
    await Promise.all(
      Array.from({ length: 30 }, async (_, caller) => {
        const [from, to] = [accounts[caller % 3], accounts[(caller + 1) % 3]] as [string, string];
        for (let round = 0; round < 3; round++) await db.transaction((tx) => transfer(tx, from, to));
      }),
    );
    expect(await texts(db, accounts)).toEqual(['100', '100', '100']);
  }));

test('steady writers do not starve a slow reader', () =>
  withGroups(async (db, { a, b }, cluster) => {
    let isDone = false;
    const writers = [a, b].map(async (key) => {
      while (!isDone) await db.increment(key);
    });
    const copied = await db.transaction(async (tx) => {
      const values = await texts(tx, [a, b]);
      await cluster.advance(200);
      tx.put('copy', values.join());
      return values.join();
    });
    isDone = true;
    await Promise.all(writers);
    expect((await db.get('copy'))?.text()).toBe(copied);
  }));

// The delays cover every step of the commit: before and after the prepare, the commit point and the resolve.
test.each([0, 1, 2, 3, 4, 6, 8, 12, 16])(
  'a client lost %i ms into its commit blocks its keys for under 5 s',
  (ms) =>
    withGroups(async (db, { a, b }, cluster) => {
      await db.putMany({ [a]: 'old', [b]: 'old' });
      const other = cluster.client();
      await other.getMany([a, b]);
      const lost = db
        .atomic({ writes: [a, b].map((key) => ({ type: 'put', key, value: 'new' }) as const) })
        .catch(() => {});
      await cluster.advance(ms);
      cluster.partition(['app'], cluster.stores);
      await cluster.advance(50);
      const startedAt = cluster.now();
      const [first, second] = await texts(other, [a, b]);
      await other.putMany({ [a]: 'next', [b]: 'next' });
      expect(cluster.now() - startedAt).toBeLessThan(4_950);
      expect(first).toBe(second);
      await lost;
    }),
);
