import { connect, type Db, type Lease } from '@flotilla/client';
import { Gateway } from '@flotilla/gateway';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { HOST, type RespServer, startGateway } from '../../support/process/redis.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { RespClient } from './resp-client.ts';

const terms = { ttl: 600_000 };
let db: Db;
let plain: RespServer;
let confined: RespServer;

beforeAll(async () => {
  const { endpoints } = await Cluster.start({ stores: 1, args: ['--groups', '2', '--shards', '4'] });
  db = await connect({ endpoints, timeoutMs: 60_000 });
  const disabled = ['--disable-commands=FLUSHDB,script', '--disable-commands=getdel'];
  [plain, confined] = await Promise.all([
    startGateway(endpoints, '--timeout=60s'),
    startGateway(endpoints, '--timeout=60s', '--script-timeout=30s', '--prefix=redis/', ...disabled),
  ]);
});
afterAll(async () => {
  await db.close();
  await endAll();
  removeDirectories();
});

test.each(['flushdb', 'flushall'])(
  '%s spares locks and elections, also those that it meets later',
  async (action) => {
    using client = new RespClient(plain.port);
    await db.putMany(Array.from({ length: 5000 }, (_, at) => [`app/${at}`, 'x'] as const));
    await db.putMany({ 'flotilla/lock': 'x', 'flotilla/lock0': 'x' }, terms);
    const held: [Db, Lease][] = [];
    for (const space of [db, db.namespace('app/')])
      held.push(
        [space, await space.lock('a', terms)],
        [space, await space.election('a').campaign('me', terms)],
      );
    const flushed = client.call(action);
    for (let at = 0; at < 20; at++) {
      const space = db.namespace(`app/9${at}`);
      held.push([space, await space.lock('late', terms)]);
    }
    expect(await flushed).toBe('+OK');
    expect(await db.count()).toBe(held.length);
    for (const [space, lease] of held) {
      await space.atomic({ checks: [lease.check], writes: [] });
      await lease.release();
    }
    const record = () => JSON.parse(plain.process.err.find((line) => line.includes(action)) ?? '{}');
    await expect
      .poll(record, { timeout: 30_000 })
      .toMatchObject({ event: 'audit', action, result: 'ok', details: { deleted: 5002 } });
  },
);

test('no command reaches a key outside the prefix', async () => {
  using client = new RespClient(confined.port);
  const outside = { order: '1', 'redis/': '1', redis0: '1' };
  await db.putMany(outside);
  const list = ['EVAL', "return {redis.call('keys', '*'), redis.call('get', 'order')}", '0'];
  expect(
    await client.send('DEL order', 'SET k 1', `SET ${'k'.repeat(1019)} 1`, 'KEYS *', 'DBSIZE', list),
  ).toEqual([
    ':0',
    '+OK',
    expect.stringMatching(/^-ERR .*limit of 1024/),
    ['*', '$k'],
    ':1',
    ['*', ['*', '$k'], 'null$'],
  ]);
  expect((await db.get('redis/k'))?.text()).toBe('1');
  expect(await client.send('SELECT 1', 'SET k 2', 'FLUSHALL')).toEqual(['+OK', '+OK', '+OK']);
  expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(Object.keys(outside));
});

test('a disabled command is refused, also in scripts and transactions', async () => {
  using client = new RespClient(confined.port);
  await client.call('SET k 1');
  for (const command of ['FlushDB', 'SCRIPT FLUSH', ['EVAL', "redis.call('GETDEL', 'k')", '0']])
    expect(await client.call(command)).toMatch(/^-ERR the command '.*' is disabled/);
  expect((await client.send('MULTI', 'DEL k', 'GETDEL k', 'EXEC')).at(-1)).toMatch(/^-EXECABORT/);
  expect(await client.call('GET k')).toBe('$1');
});

test.each([
  [{ prefix: '' }, '1 to 256 bytes'],
  [{ prefix: 'x'.repeat(257) }, '1 to 256 bytes'],
  [{ prefix: '{redis}' }, 'no "{"'],
  [{ disabledCommands: ['flush'] }, 'cannot disable "flush"'],
])('invalid option %# prevents the start', async (options, message) => {
  const { unreachable } = expect;
  const base = { host: HOST, port: 0, timeoutMs: 1000, connect: unreachable, warn: unreachable };
  await expect(Gateway.start({ ...base, ...options })).rejects.toThrow(message);
});
