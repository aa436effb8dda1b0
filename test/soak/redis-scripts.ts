import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { RespClient } from '../process/gateway/resp-client.ts';
import { type Activity, type Context, together } from './context.ts';

/** Lua scripts through the gateway. */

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

export const scriptActivities: Readonly<Record<string, Activity>> = {
  'script counter': scriptCounter,
  'script lock': scriptLock,
};
