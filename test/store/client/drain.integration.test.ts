import { ClosedError, type Db, type StandardSchema } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

const ttl = 30_000;

async function withClients(
  program: (db: Db, other: Db, cluster: TestCluster) => Promise<void>,
): Promise<void> {
  using cluster = testCluster({ record: false });
  const [db, other] = [cluster.client(), cluster.client()];
  await cluster.run(() => program(db, other, cluster));
}

function slowSchema(cluster: TestCluster): StandardSchema<number, number> {
  const validate = async (value: unknown) => {
    await cluster.advance(50);
    return { value: value as number };
  };
  return { '~standard': { version: 1, validate } };
}

/** Each makes one call. */
const calls: Readonly<Record<string, (db: Db, cluster: TestCluster) => Promise<unknown>>> = {
  put: (db) => db.put('k', '1'),
  'put with previous': (db) => db.put('k', '1', { previous: true }),
  'put in a namespace': (db) => db.namespace('n/').put('k', '1'),
  append: (db) => db.append('k', '1'),
  delete: (db) => db.delete('k'),
  increment: (db) => db.increment('k'),
  expire: (db) => db.expire('k', ttl),
  persist: (db) => db.persist('k'),
  get: (db) => db.get('k'),
  peek: (db) => db.peek('k'),
  exists: (db) => db.exists('k'),
  ttl: (db) => db.ttl('k'),
  getMany: (db) => db.getMany(['a', 'b']),
  putMany: (db) => db.putMany(Array.from({ length: 5_000 }, (_, at) => [`k${at}`, ''] as const)),
  deleteMany: (db) => db.deleteMany(['a', 'b']),
  deleteRange: (db) => db.deleteRange({ prefix: '' }),
  count: (db) => db.count(),
  toArray: (db) => db.scan().toArray(),
  atomic: (db) => db.atomic({ writes: ['a', 'b', 'c', 'd'].map((key) => ({ type: 'increment', key })) }),
  commit: (db) => {
    const tx = db.begin();
    tx.put('k', '1');
    return tx.commit();
  },
  settle: (db) => db.settle('id'),
  transaction: (db, cluster) =>
    db.transaction(async (tx) => {
      await cluster.advance(50);
      tx.put('k', `${(await tx.scan({ prefix: '' }).toArray()).length}`);
    }),
  lease: (db) => db.lease('k', '', { ttl }),
  register: (db) => db.register('k', '', { ttl }),
  tryLock: (db) => db.tryLock('job', { ttl }),
  leader: (db) => db.election('boss').leader(),
  whoami: (db) => db.whoami(),
  'put of a view': (db, cluster) => db.json('v/', { schema: slowSchema(cluster) }).put('k', 1),
  'putMany of a view': (db) => db.json('v/').putMany({ k: 1 }),
  'update of a view': (db, cluster) => db.json('v/', { schema: slowSchema(cluster) }).update('k', () => 1),
  'increment of a view': (db, cluster) => db.json('v/', { schema: slowSchema(cluster) }).increment('k'),
};

test.each(Object.entries(calls))('a drain completes a pending %s, and refuses a later one', (_, call) =>
  withClients(async (db, _other, cluster) => {
    const pending = call(db, cluster);
    const closed = db.close({ drain: true });
    const refused = { code: 'FLOTILLA_CLOSED', outcome: 'not-applied' };
    await Promise.all([pending, closed, expect(call(db, cluster)).rejects.toMatchObject(refused)]);
  }),
);

test('a drain releases what the client holds, after the writes that depend on it', () =>
  withClients(async (db, other, cluster) => {
    const lock = await db.lock('job', { ttl: 2_000 });
    await db.namespace('app/').election('boss').campaign('me', { ttl });
    const registration = await db.register('services/a', 'here', { ttl });
    const events: unknown[] = [];
    registration
      .on('lost', (error) => events.push(error))
      .on('close', (error) => events.push(error ?? 'close'));
    const granted = db.register('services/b', 'here', { ttl });
    const fenced = db.transaction(async (tx) => {
      await cluster.advance(5_000);
      tx.check(lock.check);
      tx.put('result', 'done');
    });
    await Promise.all([db.close({ drain: true }), fenced, granted]);
    expect((await other.keys().toArray()).map(({ key }) => key)).toEqual(['result']);
    expect([lock.signal.aborted, events]).toEqual([true, ['close']]);
    await lock.release();
  }));

test('a drain ends waits for locks, and no lock passes to them', () =>
  withClients(async (db, other, cluster) => {
    const foreign = await other.lock('theirs', { ttl });
    await db.lock('ours', { ttl });
    const wait = (name: string) => expect(db.lock(name, { ttl })).rejects.toThrow(ClosedError);
    const waits = [wait('theirs'), wait('ours')];
    await cluster.advance(100);
    const startedAt = cluster.now();
    await Promise.all([...waits, wait('free'), db.close({ drain: true })]);
    expect(cluster.now() - startedAt).toBeLessThan(1_000);
    await foreign.release();
    for (const name of ['theirs', 'ours', 'free'])
      expect(await other.tryLock(name, { ttl }), name).toBeDefined();
  }));

const acquisitions: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
  lock: (db) => db.lock('job', { ttl }),
  'lock that has timed out': (db) => db.lock('job', { ttl, timeout: 10 }),
  tryLock: (db) => db.tryLock('job', { ttl }),
  'tryLock that has timed out': (db) => db.tryLock('job', { ttl, timeout: 10 }),
  campaign: (db) => db.election('boss').campaign('me', { ttl }),
  register: (db) => db.register('service', '', { ttl }),
  'register with wait': (db) => db.register('service', '', { ttl, wait: true }),
};

test.each(Object.entries(acquisitions))('a drain releases the late grant of a %s', (_, acquire) =>
  withClients(async (db, other, cluster) => {
    await db.count();
    for (const store of cluster.stores) cluster.slow('c1', store, 500);
    const ended = Promise.allSettled([acquire(db)]);
    await cluster.advance(300);
    await Promise.all([db.close({ drain: true }), ended]);
    await cluster.advance(2_000);
    expect(await other.keys().toArray()).toEqual([]);
  }),
);

test('a drain releases a lock that is handed to its waiter meanwhile', () =>
  withClients(async (db, other, cluster) => {
    const held = await other.lock('job', { ttl });
    const ended = expect(db.lock('job', { ttl })).rejects.toThrow(ClosedError);
    await cluster.advance(100);
    for (const store of cluster.stores) cluster.slow('c1', store, 500);
    await Promise.all([db.close({ drain: true }), held.release(), ended]);
    expect(await other.tryLock('job', { ttl })).toBeDefined();
  }));

test('every write of a hundred busy callers succeeds or is not applied', () =>
  withClients(async (db, other, cluster) => {
    let acknowledged = 0;
    const callers = Array.from({ length: 100 }, async () => {
      for (; ; acknowledged++) await db.increment('n');
    }).map((caller) =>
      expect(caller).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED', outcome: 'not-applied' }),
    );
    await cluster.advance(20);
    await Promise.all([db.close({ drain: true }), ...callers]);
    expect(acknowledged).toBeGreaterThanOrEqual(100);
    expect((await other.get('n'))?.text()).toBe(`${acknowledged}`);
  }));

test('watches and unfinished scans do not delay a drain', () =>
  withClients(async (db, _other, cluster) => {
    await db.putMany({ a: '', b: '' });
    await db.scan().next();
    const watch = db.watch({ prefix: '' });
    await watch.ready;
    const ended = expect(Array.fromAsync(watch)).rejects.toThrow(ClosedError);
    const startedAt = cluster.now();
    await Promise.all([db.close({ drain: true }), ended]);
    expect(cluster.now()).toBe(startedAt);
  }));

test.each(['timeout', 'signal', 'close'])('during an outage, a drain is ended by %s', (limit) =>
  withClients(async (db, other, cluster) => {
    await db.lock('job', { ttl });
    cluster.partition(['c1'], cluster.stores);
    const put = expect(db.put('k', '1')).rejects.toThrow(ClosedError);
    const stop = new AbortController();
    const startedAt = cluster.now();
    const closed = db.close({ drain: true, timeout: limit === 'timeout' ? 500 : 5_000, signal: stop.signal });
    if (limit !== 'timeout')
      void cluster.advance(500).then(() => (limit === 'close' ? db.close() : stop.abort()));
    await Promise.all([closed, put]);
    expect(cluster.now() - startedAt).toBeCloseTo(500, -2);
    expect(await other.tryLock('job', { ttl })).toBeUndefined();
  }),
);

test('invalid options and namespaces close nothing', () =>
  withClients(async (db) => {
    await expect(db.close({ drain: 5_000 as never })).rejects.toThrow('drain must be a boolean');
    await expect(db.close({ drain: true, timeout: -1 })).rejects.toThrow('timeout');
    await expect(db.close({ drian: true } as never)).rejects.toThrow('did you mean "drain"?');
    await expect(db.namespace('n/').close({ drain: true })).rejects.toThrow('a namespace cannot be closed');
    await db.put('k', '1');
    await Promise.all([expect(db.put('k', '2')).rejects.toThrow(ClosedError), db.close()]);
    await db.close({ drain: true });
  }));
