import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { RespClient } from '../../process/gateway/resp-client.ts';
import { type Activity, type Context, together } from './context.ts';

/** Lua scripts and mass deletions through the gateway. */

const CALLERS = 100;
const STOCK = 60;
const HOLDERS = 10;
const SELL = `if redis.call('get', KEYS[1]) == '0' then return 0 end
  redis.call('decr', KEYS[1]) redis.call('incr', KEYS[2]) return 1`;
const RELEASE =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";

async function scriptCounter({ deployment, db }: Context): Promise<void> {
  const keys = ['soak/script-stock', 'soak/script-sold'] as const;
  await db.putMany({ [keys[0]]: `${STOCK}`, [keys[1]]: '0' });
  const replies = await together(CALLERS, async () => {
    using client = new RespClient(deployment.portOf('gateway'));
    return await client.call(['EVAL', SELL, '2', ...keys]);
  });
  assert.deepEqual(new Set(replies), new Set([':0', ':1']));
  assert.equal(replies.filter((reply) => reply === ':1').length, STOCK);
  assert.deepEqual(
    (await db.getMany(keys)).map((record) => record?.text()),
    ['0', `${STOCK}`],
  );
}

async function scriptLock({ deployment }: Context, signal: AbortSignal): Promise<void> {
  let holders = 0;
  await together(HOLDERS, async (caller) => {
    using client = new RespClient(deployment.portOf('gateway'));
    const release = (token: string) => client.call(['EVAL', RELEASE, '1', 'soak/script-lock', token]);
    assert.equal(await client.call('SELECT 1'), '+OK');
    for (;;) {
      const reply = await client.call(`SET soak/script-lock ${caller} NX PX 60000`);
      if (reply === '+OK') break;
      assert.equal(reply, 'null$');
      await sleep(10, undefined, { signal });
    }
    assert.equal(++holders, 1, 'the lock has two holders');
    assert.equal(await release('other'), ':0');
    holders--;
    assert.equal(await release(`${caller}`), ':1');
  });
}

/** The other activities have their keys in databases 0 and 1. */
async function listAndFlush({ deployment }: Context): Promise<void> {
  using client = new RespClient(deployment.portOf('gateway'));
  const at = `${Date.now() + 600_000}`;
  const fill = `for n = 1, 50 do redis.call('set', 'page:' .. n, ('%d'):format(ARGV[1]), 'pxat', ARGV[1]) end`;
  const invalidate = "return redis.call('del', unpack(redis.call('keys', 'page:1*')))";
  assert.match(String(await client.call('FLUSHDB')), /^-ERR database 0 also has the keys of native clients/);
  assert.deepEqual(await client.send('SELECT 2', ['EVAL', fill, '0', at]), ['+OK', 'null$']);
  const replies = await client.send(['EVAL', invalidate, '0'], 'GET page:2', 'FLUSHDB', 'DBSIZE');
  assert.deepEqual(replies, [':11', `$${at}`, '+OK', ':0']);
  const watched = await client.send('WATCH page:1', 'SET page:1 x', 'DEL page:1', 'MULTI', 'PING', 'EXEC');
  assert.equal(watched.at(-1), 'null*');
}

/** One DEL with more keys than a transaction holds, as libraries send it to clear a cache. */
async function deleteManyKeys({ deployment, db }: Context): Promise<void> {
  const prefix = 'soak/cleared/';
  const keys = Array.from({ length: 10_500 }, (_, at) => `${prefix}${at}`);
  await db.putMany(keys.filter((_, at) => at % 10 === 0).map((key) => [key, '{}'] as const));
  using client = new RespClient(deployment.portOf('gateway'));
  assert.equal(await client.call(['DEL', ...keys]), ':1050');
  assert.equal(await db.count({ prefix }), 0);
}

/** What FLUSHDB does in database 0, within one namespace. */
async function deleteAroundLock({ db }: Context): Promise<void> {
  const cache = db.namespace('soak/flushed/');
  await using lock = await cache.lock('rebuild', { ttl: 30_000 });
  await cache.putMany({ a: '1', z: '2' });
  assert.deepEqual(await cache.deleteRange({ prefix: '' }), { deleted: 2 });
  await cache.atomic({ checks: [lock.check], writes: [] });
}

export const scriptActivities: Readonly<Record<string, Activity>> = {
  'script counter': scriptCounter,
  'script lock': scriptLock,
  'script listing and flush': listAndFlush,
  'DEL of many keys': deleteManyKeys,
  'range delete around a lock': deleteAroundLock,
};
