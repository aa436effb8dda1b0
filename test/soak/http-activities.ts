import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { HttpClient } from '../support/process/http.ts';
import { type Activity, type Context, together } from './context.ts';

const CALLERS = 100;
const TRANSFERS = 10;
const HOLDERS = 10;

/** Keeps no idle connection, which would count as a leaked descriptor. */
function clientOf({ deployment }: Context): HttpClient {
  return new HttpClient(deployment.httpUrl, { agent: new Agent() });
}

async function repeatedTransfers(context: Context): Promise<void> {
  const api = clientOf(context);
  const keys = ['soak/http/from', 'soak/http/to'];
  const { version } = await api.call('put', { key: keys[0], value: TRANSFERS });
  await api.call('delete', { key: keys[1] });
  const writes = keys.map((key, at) => ({ type: 'increment', key, by: at === 0 ? -1 : 1, min: 0 }));
  const idOf = (caller: number): string => `soak/http/${version}-${caller % TRANSFERS}`;
  const replies = await together(CALLERS, (caller) =>
    api.call('atomic', { requestId: idOf(caller), writes }),
  );
  assert.equal(replies.filter(({ repeated }) => !repeated).length, TRANSFERS);
  assert.deepEqual(await api.call('settle', { requestId: idOf(0) }), { outcome: 'applied' });
  const { records } = await api.call('get-many', { keys });
  assert.deepEqual([records[0].value, records[1].value], ['0', `${TRANSFERS}`]);
}

async function resumedWatch(context: Context): Promise<void> {
  const api = clientOf(context);
  const prefix = 'soak/http/watched/';
  const { cursor } = await api.call('watch', { prefix, once: true });
  const written = await together(20 * context.scale, async (at) => {
    const record = { key: `${prefix}${at}`, value: 'v'.repeat(2 ** (at % 17)) };
    return { type: 'put', ...record, ...(await api.call('put', record)) };
  });
  using stream = await api.watch({ prefix, cursor });
  assert.deepEqual(new Set(await stream.events(written.length)), new Set(written));
  assert.equal((await api.call('scan', { prefix, limit: 10 })).records.length, 10);
}

async function fencedWrites(context: Context): Promise<void> {
  const api = clientOf(context);
  const [lock, ttl] = ['soak/http/lock', 30_000];
  await together(HOLDERS, async () => {
    const { token, check } = await api.call('lock', { lock, ttl, wait: '2m' });
    const fenced = { checks: [check], writes: [{ type: 'put', key: 'soak/http/owner', value: token }] };
    assert.equal(await context.db.tryLock(lock, { ttl }), undefined);
    await api.call('renew', { lock, token, ttl });
    await api.call('atomic', fenced);
    await api.call('unlock', { lock, token });
    assert.equal((await api.send('atomic', fenced)).status, 409);
  });
}

export const httpActivities: Readonly<Record<string, Activity>> = {
  'HTTP transfers': repeatedTransfers,
  'HTTP watch': resumedWatch,
  'HTTP lock': fencedWrites,
};
