import { ConflictError, Db } from '@flotilla/client';
import { sessionLimits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { commands } from '../../../packages/gateway/src/commands/table.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { GatewayFixture } from '../../support/store/gateway.ts';

// Which calls need the object store, and that those which wait for it delay no others.

const VALUE = 'v'.repeat(300);
const HOUR = 3_600_000;
const NOT_ARRIVED = 'has not arrived from the object store';

/** Runs the program during an outage. The keys are cold, and those that end in `t` have a TTL. */
function inOutage(
  keys: readonly string[],
  program: (db: Db, cluster: ClusterFixture) => Promise<void>,
): Promise<void> {
  return ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
    const db = await cluster.connect();
    await Promise.all(keys.map((key) => db.put(key, VALUE, key.endsWith('t') ? { ttl: 1_000 * HOUR } : {})));
    await db.admin.tierInit('/cold');
    await db.admin.tierSet('', 0);
    await db.admin.tierRun();
    while ((await db.peekMany(keys)).some((record) => record?.value !== undefined)) cluster.run(100);
    cluster.objectStore.isDown = true;
    await program(db, cluster);
    expect(cluster.fatal()).toEqual([]);
  });
}

/** Skips to the end of the default timeout, in steps after which the program can react. */
async function outlast<T>(cluster: ClusterFixture, call: Promise<T>): Promise<T> {
  let isDone = false;
  const ended = call.finally(() => {
    isDone = true;
  });
  for (let stepMs = 1; !isDone; stepMs = Math.min(1.02 * stepMs, 100)) {
    await new Promise(setImmediate);
    cluster.run(stepMs);
  }
  return ended;
}

describe('client calls', () => {
  type Call = (db: Db, key: string) => Promise<unknown>;
  const versionOf = async (db: Db, key: string): Promise<number> => (await db.peek(key))?.version ?? 0;
  const change = async (db: Db, key: string, previous: boolean): Promise<unknown> => {
    const watch = db.watch({ key, previous });
    await watch.ready;
    await db.put(key, 'x');
    const timeout = db.get(`${key}2`).then(() => {});
    return Promise.race([watch[Symbol.asyncIterator]().next(), timeout]);
  };
  const cold = { value: undefined, size: VALUE.length };

  /** By method. Each call has the cold keys `key` and `key` + `2`, and the result that it must have. */
  const served: Record<string, [Call, unknown]> = {
    peek: [(db, key) => db.peek(key), cold],
    peekMany: [(db, key) => db.peekMany([key, 'absent']), [cold, undefined]],
    exists: [(db, key) => db.exists(key), true],
    valueSize: [(db, key) => db.valueSize(key), VALUE.length],
    expiry: [(db, key) => db.expiry(key), { ttl: Number.POSITIVE_INFINITY }],
    ttl: [(db, key) => db.ttl(key), Number.POSITIVE_INFINITY],
    count: [(db, prefix) => db.count({ prefix }), 2],
    keys: [(db, prefix) => Array.fromAsync(db.keys({ prefix })), [{}, {}]],
    put: [async (db, key) => db.put(key, 'x', { ifVersion: await versionOf(db, key), keepTtl: true }), {}],
    'put if a value of another length': [
      (db, key) => db.put(key, 'x', { ifValue: 'y' }).catch((error) => error instanceof ConflictError),
      true,
    ],
    putMany: [(db, key) => db.putMany([[key, 'x']]), undefined],
    delete: [(db, key) => db.delete(key, { ifPresent: true }), {}],
    deleteMany: [(db, key) => db.deleteMany([key, `${key}2`]), { deleted: 2 }],
    deleteWholeRange: [(db, prefix) => db.deleteWholeRange({ prefix }), { deleted: 2 }],
    deleteRange: [(db, prefix) => db.deleteRange({ prefix }), { deleted: 2 }],
    atomic: [
      async (db, key) =>
        db.atomic({
          checks: [{ key, version: await versionOf(db, key) }],
          writes: [{ type: 'delete', key: `${key}2` }],
        }),
      undefined,
    ],
    transaction: [(db, key) => db.transaction((tx) => tx.peekMany([key, `${key}2`])), [cold, cold]],
    begin: [
      async (db, key) => {
        const tx = db.begin();
        await tx.peekMany([key]);
        tx.put(`${key}2`, 'x');
        await db.delete(key);
        return tx.commit().catch((error) => error instanceof ConflictError);
      },
      true,
    ],
    watch: [(db, key) => change(db, key, false), { done: false }],
    lease: [
      (db, key) => db.lease(key, 'x', { ttl: HOUR }).catch((error) => error instanceof ConflictError),
      true,
    ],
    register: [(db, key) => db.register(`${key}3`, 'x', { ttl: HOUR }).then(() => true), true],
    lock: [(db, key) => db.lock(key, { ttl: HOUR }).then((lock) => lock.release()), undefined],
    tryLock: [(db, key) => db.tryLock(key, { ttl: HOUR }).then((lock) => lock !== undefined), true],
    settle: [(db, id) => db.settle(id), 'not-applied'],
    markAbsent: [(db, key) => db.markAbsent([key]), undefined],
    polledWatch: [(db, key) => db.polledWatch({ key }, 65_536).ready, expect.any(String)],
    snapshot: [(db, prefix) => db.snapshot({ prefix }).then((snapshot) => snapshot.count()), 2],
    whoami: [(db) => db.whoami(), {}],
  };
  const failing: Record<string, Call> = {
    get: (db, key) => db.get(key),
    getMany: (db, key) => db.getMany([key]),
    scan: (db, prefix) => Array.fromAsync(db.scan({ prefix })),
    'scan of a snapshot': (db, prefix) => db.snapshot({ prefix }).then((each) => each.scan().toArray()),
    mirror: (db, prefix) => db.mirror({ prefix }),
    append: (db, key) => db.append(key, 'x'),
    increment: (db, key) => db.increment(key),
    expire: (db, key) => db.expire(key, HOUR),
    persist: (db, key) => db.persist(key),
    'put if the value': (db, key) => db.put(key, 'x', { ifValue: VALUE }),
    'put with previous': (db, key) => db.put(key, 'x', { previous: true }),
    'atomic with a value check': (db, key) => db.atomic({ checks: [{ key, value: VALUE }], writes: [] }),
    'transaction with a get': (db, key) => db.transaction((tx) => tx.get(key)),
    'transaction with an append': (db, key) => db.transaction(async (tx) => tx.append(key, 'x')),
    'watch with previous values': (db, key) => change(db, key, true),
  };
  const names = [...Object.keys(served), ...Object.keys(failing)];

  test('the tables have every method', () => {
    const sendNothing = [
      'constructor',
      'retries',
      'namespace',
      'namespaceBytes',
      'delayDrain',
      'setTimer',
      'waitingForTransfers',
      'readingEachKey',
      'json',
      'collection',
      'callScope',
      'queue',
      'election',
      'detachedLock',
      'clusterId',
      'signal',
      'close',
    ];
    expect([...names.filter((name) => !name.includes(' ')), ...sendNothing].sort()).toEqual(
      Object.getOwnPropertyNames(Db.prototype).sort(),
    );
  });

  test('only those that need a cold value fail', () =>
    inOutage(
      names.flatMap((name) => [`${name}/`, `${name}/2`]),
      async (db, cluster) => {
        for (const [name, [call, result]] of Object.entries(served))
          expect({ name, result: await call(db, `${name}/`) }).toMatchObject({ name, result });
        const calls = Object.entries(failing).map(async ([name, call]) => ({
          name,
          error: await call(db, `${name}/`).catch((error: unknown) => error),
        }));
        for (const { name, error } of await outlast(cluster, Promise.all(calls)))
          expect({ name, error }).toMatchObject({ name, error: { code: 'FLOTILLA_DEADLINE' } });
      },
    ));

  test('writes that wait for cold values hold back neither the session nor locks, and apply once', () => {
    const probe = new ClusterFixture({ shardCount: 4 });
    const keys = [0, 1, 2, 3].flatMap((shard) => probe.keys(shard, 1));
    const hot = [0, 1, 2, 3].flatMap((shard) => probe.keys(shard, 1, 'hot'));
    return inOutage(keys, async (db, cluster) => {
      const { time, objectStore } = cluster;
      const appendAll = (key: string, timeout: number) =>
        db.transaction(async (tx) => [key, ...hot].map((each) => tx.append(each, 't')), { timeout });
      await expect(appendAll(keys[0] as string, 200)).rejects.toMatchObject({
        outcome: 'not-applied',
        message: expect.stringContaining(NOT_ARRIVED),
      });
      const waiting = keys.flatMap((key) => [db.append(key, 'a'), appendAll(key, 10_000)]);
      const startedAt = time.monoMs();
      // Each of the three stores may have issued a session.
      await db.putMany(Array.from({ length: 4 * sessionLimits.window }, (_, at) => [`n${at}`, ''] as const));
      for (const key of hot) await db.append(key, 'h');
      expect(time.monoMs() - startedAt).toBeLessThan(150);
      objectStore.isDown = false;
      await Promise.all(waiting);
      const sorted = async (key: string) => [...((await db.get(key))?.text() ?? '')].sort().join('');
      for (const key of keys) expect(await sorted(key)).toBe(`at${VALUE}`);
      for (const key of hot) expect(await sorted(key)).toBe('htttt');
    });
  });
});

test('a transaction that waits for a cold value does not keep its turn on a contended key', () =>
  inOutage(['cold'], async (db, cluster) => {
    const count = (appends: boolean) =>
      db.transaction(async (tx) => {
        tx.put('n', String(Number((await tx.get('n'))?.text() ?? 0) + 1));
        if (appends) tx.append('cold', '!');
      });
    await Promise.all([false, false, false].map(count));
    const startedAt = cluster.time.monoMs();
    const waiting = [true, true, true].map(count);
    await count(false);
    expect(cluster.time.monoMs() - startedAt).toBeLessThan(150);
    cluster.objectStore.isDown = false;
    await Promise.all(waiting);
    expect((await db.getMany(['n', 'cold'])).map((record) => record?.text())).toEqual(['7', `${VALUE}!!!`]);
  }));

test('a transaction obtains its cold values although passes keep offloading them', () => {
  const keys = Array.from({ length: 12 }, (_, at) => `k${at}`);
  return inOutage(keys, async (db, cluster) => {
    cluster.objectStore.isDown = false;
    let isDone = false;
    const appendAll = db.transaction(async (tx) => keys.map((key) => tx.append(key, '!')), { timeout: 500 });
    const end = (): boolean => (isDone = true);
    appendAll.then(end, end);
    while (!isDone) await db.admin.tierRun();
    await appendAll;
    expect((await db.getMany(keys)).map((record) => record?.text())).toEqual(keys.map(() => `${VALUE}!`));
  });
});

describe('Redis commands', () => {
  const UNAVAILABLE = expect.stringMatching(new RegExp(`^-UNAVAILABLE .*${NOT_ARRIVED}`));
  const FAILS = expect.stringMatching(new RegExp(`^-TRYAGAIN .*${NOT_ARRIVED}`));
  const POSITIVE = expect.toSatisfy((reply: number) => reply > 0);

  /** A pipeline and its replies. In each, `#a`, `#b` and `#t` are cold, `#t` has a TTL, and other keys are absent. */
  const table: [string, ...unknown[]][] = [
    ['EXISTS #a', 1],
    ['EXISTS #a #b #x', 2],
    ['TOUCH #a #b', 2],
    ['DEL #a', 1],
    ['DEL #a #b #x; EXISTS #a #b', 2, 0],
    ['UNLINK #a #b', 2],
    ['TYPE #a; STRLEN #b; TTL #a; PTTL #t', '+string', VALUE.length, -1, POSITIVE],
    ['EXPIRETIME #t; PEXPIRETIME #a', POSITIVE, -1],
    ['SET #a 1; GET #a; INCR #a', '+OK', '1', 2],
    ['SET #a 1 NX; SET #b 1 XX; GET #b', null, '+OK', '1'],
    ['SET #t 1 KEEPTTL; TTL #t', '+OK', POSITIVE],
    ['SET #t 1 KEEPTTL; SET #a 1; MULTI; TTL #t; EXEC', '+OK', '+OK', '+OK', '+QUEUED', [POSITIVE]],
    ['SETNX #a 1; SETEX #a 9 1; PSETEX #b 9000 1', 0, '+OK', '+OK'],
    ['MSETNX #a 1 #x 1; MSET #a 1 #b 2', 0, '+OK'],
    ['SET #x 1; RENAMENX #x #a; COPY #x #a; COPY #x #a REPLACE; RENAME #x #b', '+OK', 0, 0, 1, '+OK'],
    ['RENAMENX #a #b; COPY #a #b', 0, 0],
    ['PERSIST #a; EXPIRE #a 9 XX; EXPIRE #b 0; EXISTS #b', 0, 0, 1, 0],
    ['WATCH #a #b; MULTI; DEL #a; GET #x; EXEC', '+OK', '+OK', '+QUEUED', '+QUEUED', [1, null]],
    ['WATCH #a; DEL #a; MULTI; EXEC', '+OK', 1, '+OK', { type: 'null-array' }],
    ['WATCH #a; UNWATCH; MULTI; DISCARD', '+OK', '+OK', '+OK', '+OK'],
    ['KEYS #a; SCAN 0 MATCH #x', [expect.any(String)], ['0', []]],
    ['DBSIZE', POSITIVE],
    ...[
      'GET #a',
      'MGET #x #a',
      'GETDEL #a',
      'GETEX #a',
      'GETSET #a 1',
      'SET #a 1 GET',
      'GETRANGE #a 0 1',
      'SUBSTR #a 0 1',
      'SETRANGE #a 0 x',
      'APPEND #a x',
      'INCR #a',
      'DECR #a',
      'INCRBY #a 1',
      'DECRBY #a 1',
      'INCRBYFLOAT #a 1',
      'EXPIRE #a 9',
      'PEXPIRE #a 9000',
      'EXPIREAT #a 99999999999',
      'PEXPIREAT #a 99999999999000',
      'PERSIST #t',
      'RENAME #a #x',
      'RENAMENX #a #x',
      'COPY #a #x',
    ].map((line): [string, unknown] => [line, FAILS]),
    ['SET #x 1; GETDEL #a; INCR #x; EXISTS #a', '+OK', UNAVAILABLE, 2, 1],
    ['MULTI; SET #x 1; GET #a; EXEC; EXISTS #x', '+OK', '+QUEUED', '+QUEUED', UNAVAILABLE, 0],
  ];

  test('the table has every command that uses keys', () => {
    const used = new Set(table.flatMap(([line]) => line.split('; ').map((each) => each.split(' ')[0])));
    const keyless = /\||^(PING|ECHO|TIME|AUTH|HELLO|QUIT|RESET|SELECT|INFO|COMMAND)$/;
    const missing = [...commands.keys()]
      .map((name) => name.toUpperCase())
      .filter((name) => !used.has(name) && !keyless.test(name));
    // Scripts need worker threads, so a process test has them. The flushes run after the table.
    expect(missing).toEqual(['EVAL', 'EVAL_RO', 'EVALSHA', 'EVALSHA_RO', 'FLUSHDB', 'FLUSHALL']);
  });

  test('only those that need a cold value fail', () =>
    inOutage(
      table.flatMap((_, at) => ['a', 'b', 't'].map((name) => `${at}/${name}`)),
      async (db, cluster) => {
        const gateway = new GatewayFixture(db);
        const rows = table.map(async ([line], at) => [
          line,
          ...(await gateway.send(line.replaceAll('#', `${at}/`))),
        ]);
        expect(await outlast(cluster, Promise.all(rows))).toEqual(table);
        const confined = new GatewayFixture(db, undefined, '0/');
        expect(await confined.send('DBSIZE; FLUSHDB; FLUSHALL; DBSIZE')).toEqual([3, '+OK', '+OK', 0]);
        expect([gateway.budget.usedBytes, gateway.budget.coldBytes]).toEqual([0, 0]);
      },
    ));

  test('a command that waits for a cold value delays no other connection, and keeps the order of its own', () =>
    inOutage(['a', 'b'], async (db, cluster) => {
      const gateway = new GatewayFixture(db);
      const startedAt = cluster.time.monoMs();
      const appends = Array.from({ length: 50 }, () => gateway.send('APPEND a !'));
      const pipeline = gateway.send('INCR n; GET b; INCR n');
      for (const count of [1, 2, 3])
        expect(await gateway.send('INCR n; EXISTS a; STRLEN b')).toEqual([count, 1, VALUE.length]);
      expect(cluster.time.monoMs() - startedAt).toBeLessThan(200);
      cluster.objectStore.isDown = false;
      expect(await pipeline).toEqual([4, VALUE, 5]);
      expect(new Set((await Promise.all(appends)).flat()).size).toBe(50);
      expect(await gateway.send('GET a')).toEqual([VALUE + '!'.repeat(50)]);
      expect(gateway.budget.coldBytes).toBe(0);
    }));

  test('the commands that wait for cold values have a budget of their own', () =>
    inOutage(['a', 'b'], async (db, cluster) => {
      const gateway = new GatewayFixture(db, 4_096 + VALUE.length);
      const first = gateway.send('GET a');
      expect(await gateway.send('GET b')).toEqual([
        expect.stringMatching(/^-TRYAGAIN .* bytes of cold values/),
      ]);
      expect(await gateway.send(`SET n ${VALUE}; GET n`)).toEqual(['+OK', VALUE]);
      cluster.objectStore.isDown = false;
      expect([await first, await gateway.send('GET b')]).toEqual([[VALUE], [VALUE]]);
    }));
});
