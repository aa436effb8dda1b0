import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { RespClient } from '../../process/gateway/resp-client.ts';
import { contentionActivities } from './contention.ts';
import { type Activity, type Context, RECORDS, together } from './context.ts';
import { drainedClients } from './drained-clients.ts';
import { greedyUser } from './greedy-user.ts';
import { mixedClients } from './mixed-clients.ts';
import { scriptActivities } from './redis-scripts.ts';
import { shortLivedClients } from './short-lived-clients.ts';

/** What applications do. Each uses a bounded set of keys, so the data does not grow. */

const CALLERS = 100;
/** Covers the rounding of clocks. All processes share one machine. */
const CLOCK_MARGIN_MS = 20;

/** Overwrites and deletes random records, and notes each acknowledged change. */
export async function writeRecords({ db, random, records, scale }: Context): Promise<void> {
  const keys = new Set(Array.from({ length: 200 * scale }, () => RECORDS + random.below(1_000 * scale)));
  const changes = [...keys].map(async (key) => {
    if (random.below(5) === 0) {
      await db.delete(key);
      records.delete(key);
      return;
    }
    const value = `${random.below(1e9)} `.repeat(1 + random.below(100));
    await db.put(key, value);
    records.set(key, value);
  });
  await Promise.all(changes);
}

async function hotKey({ db }: Context): Promise<void> {
  await db.put('soak/counter', '0');
  await together(CALLERS, async () => {
    for (let turn = 0; turn < 10; turn++) await db.increment('soak/counter');
  });
  assert.equal((await db.get('soak/counter'))?.text(), `${10 * CALLERS}`);
}

async function transactions({ db, random }: Context): Promise<void> {
  const accounts = Array.from({ length: 50 }, (_, at) => `soak/account/${at}`);
  await db.putMany(accounts.map((key) => [key, '100'] as const));
  // Only the first `getMany` has these, which are more than a transaction can check.
  const absent = Array.from({ length: 10_001 }, (_, at) => `soak/account/absent/${at}`);
  await together(8, async () => {
    for (let turn = 0; turn < 10; turn++) {
      const from = random.below(accounts.length);
      const pair = [from, (from + 1 + random.below(accounts.length - 1)) % accounts.length];
      await db.transaction(async (tx) => {
        const [source, target] = await tx.getMany(pair.map((at) => accounts[at] as string));
        assert(source !== undefined && target !== undefined, 'an account is missing');
        tx.put(source.key, `${source.json<number>() - 1}`);
        tx.put(target.key, `${target.json<number>() + 1}`);
      });
      const seen = await (turn % 2 === 0
        ? db.getMany([...accounts, ...absent.splice(0)])
        : db.scan({ prefix: 'soak/account/' }).toArray());
      assert.equal(
        seen.reduce((sum, record) => sum + (record?.json<number>() ?? 0), 0),
        100 * accounts.length,
      );
    }
  });
}

async function expiry({ db, random, scale }: Context): Promise<void> {
  const ttl = 300 + random.below(1_500);
  const keys = Array.from({ length: 200 * scale }, (_, at) => `soak/expiring/${at}`);
  await db.put('soak/lasting', 'x', { ttl: 600_000 });
  await Promise.all(keys.map((key) => db.put(key, 'x', { ttl })));
  await sleep(ttl + CLOCK_MARGIN_MS);
  const [scanned, ...read] = await Promise.all([
    db.count({ prefix: 'soak/expiring/' }),
    together(CALLERS, () => db.get(keys.at(-1) as string)),
    together(8, (caller) =>
      db.transaction(async (tx) => {
        tx.put(`soak/after-expiry/${caller}`, 'x', { ttl: 5_000 });
        return (await tx.getMany(keys.slice(-4))).find((record) => record !== undefined);
      }),
    ),
  ]);
  assert.equal(scanned, 0, 'a scan saw expired records');
  assert.equal(
    read.flat().find((record) => record !== undefined),
    undefined,
    'a read saw an expired record',
  );
  assert(await db.exists('soak/lasting'), 'a record expired early');
}

async function locks({ db }: Context): Promise<void> {
  let token = 0;
  let isHeld = false;
  await together(5, async () => {
    for (let turn = 0; turn < 3; turn++) {
      await using lock = await db.lock('soak', { ttl: 10_000 });
      assert(!isHeld && lock.token > token, 'the lock has two holders, or its token did not increase');
      [isHeld, token] = [true, lock.token];
      await db.atomic({
        checks: [lock.check],
        writes: [{ type: 'put', key: 'soak/fenced', value: `${token}` }],
      });
      isHeld = false;
    }
  });
}

async function watches({ db, random }: Context, signal: AbortSignal): Promise<void> {
  const key = `soak/watched/${random.below(4)}`;
  const values = Array.from({ length: 20 }, () => `${random.below(1e9)}`);
  const watch = db.watch({ key, signal });
  const cursor = await watch.ready;
  for (const value of values) await db.put(key, value);
  await db.put(key, 'last', { ttl: 200 });
  for (const each of [watch, db.watch({ key, cursor, signal })]) {
    const seen: string[] = [];
    for await (const { value } of each) {
      seen.push(value === undefined ? 'expired' : Buffer.from(value).toString());
      if (seen.at(-2) === 'last') break;
    }
    assert.deepEqual(seen, [...values, 'last', 'expired']);
  }
}

async function redis({ deployment, db, random }: Context): Promise<void> {
  using client = new RespClient(deployment.portOf('gateway'));
  const value = `${random.below(1e9)}`;
  assert.deepEqual(await client.send(`SET soak/redis ${value}`, 'INCR soak/redis', 'GET soak/redis'), [
    '+OK',
    `:${Number(value) + 1}`,
    `$${Number(value) + 1}`,
  ]);
  assert.equal((await db.get('soak/redis'))?.json<number>(), Number(value) + 1);
  for (let turn = 0; turn < 3; turn++) {
    assert.equal(await client.call('SET soak/redis-lock x NX PX 300'), '+OK', 'SET NX of an expired key');
    await sleep(300 + CLOCK_MARGIN_MS);
  }
  assert.equal(await client.call('EXISTS soak/redis-lock'), ':0');
}

async function examples({ deployment }: Context): Promise<void> {
  assert.equal(await deployment.runExample('bank'), 'done, done, over the daily limit\ntotal: 100000');
  assert.match(await deployment.runExample('config-service'), /reloaded/);
  assert.match(await deployment.runExample('singleton-worker', 'soak', '2'), /soak issues invoice \d+/);
}

export const applicationActivities: Readonly<Record<string, Activity>> = {
  writes: writeRecords,
  'hot key': hotKey,
  transactions,
  ...contentionActivities,
  'short-lived clients': shortLivedClients,
  'drained clients': drainedClients,
  'greedy user': greedyUser,
  'mixed clients': mixedClients,
  expiry,
  locks,
  watches,
  redis,
  ...scriptActivities,
  examples,
};
