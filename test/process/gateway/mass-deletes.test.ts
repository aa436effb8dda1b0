// @module-tag release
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
let confined: RespServer;
let shared: RespServer;

beforeAll(async () => {
  const { endpoints } = await Cluster.start({ stores: 1, args: ['--groups', '2', '--shards', '4'] });
  db = await connect({ endpoints, timeoutMs: 60_000 });
  const disabled = ['--disable-commands=FLUSHDB,script', '--disable-commands=getdel'];
  [shared, confined] = await Promise.all([
    startGateway(endpoints, '--timeout=60s', '--prefix=app/'),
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
    using client = new RespClient(shared.port);
    await db.putMany(Array.from({ length: 5000 }, (_, at) => [`app/${at}`, 'x'] as const));
    await db.namespace('app/').putMany({ 'flotilla/lock': 'x', 'flotilla/lock0': 'x' }, terms);
    const held: [Db, Lease][] = [];
    for (const space of [db.namespace('app/'), db.namespace('app/1/')])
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
    const record = () => JSON.parse(shared.process.err.find((line) => line.includes(action)) ?? '{}');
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

const names = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

test.each([
  ['more keys than a transaction has', 'DEL', names('a', 10_001), 1],
  ['more keys than other requests have', 'UNLINK', names('b', 70_000), 1],
  ['long keys', 'DEL', names('c'.repeat(1000), 1500), 1],
  ['values that a group cannot examine', 'DEL', names('{d}', 20), 1_000_000],
  ['values that the gateway cannot hold', 'DEL', names('e', 70), 1_000_000],
])('a deletion of %s keeps its place in a pipeline', async (_, command, keys, valueBytes) => {
  using client = new RespClient(confined.port);
  const space = db.namespace('redis/');
  await space.deleteRange({ prefix: '' });
  await space.putMany(keys.map((key) => [key, 'x'.repeat(valueBytes)] as const));
  const deletion = [command, 'twice', ...keys, 'absent', 'twice'];
  expect(await client.send('SET twice 5', deletion, 'INCR twice')).toEqual([
    '+OK',
    `:${keys.length + 1}`,
    ':1',
  ]);
  expect(await space.count()).toBe(1);
});

test('a large deletion changes nothing with an invalid key, in MULTI, in a script or in another database', async () => {
  using client = new RespClient(confined.port);
  const many = ['kept', ...names('f', 10_000)];
  const long = ['kept', ...names('g'.repeat(1000), 2200)];
  const script = "return redis.call('del', unpack(KEYS))";
  await client.call('SET kept 1');
  expect(await client.call(['DEL', ...many, ''])).toMatch(/^-ERR a key must have/);
  expect((await client.send('MULTI', ['DEL', ...many], 'EXEC')).at(-1)).toMatch(/^-EXECABORT/);
  expect((await client.send('MULTI', ['DEL', ...long], 'EXEC')).at(-1)).toMatch(/^-ERR the transaction has/);
  expect(await client.call(['EVAL', script, `${long.length}`, ...long])).toMatch(/^-ERR the transaction has/);
  expect((await client.send('SELECT 3', 'SET f1 1', 'SET f2 1', ['DEL', ...many])).at(-1)).toBe(':2');
  expect(await client.send('SELECT 0', 'GET kept')).toEqual(['+OK', '$1']);
});

test('a transaction that reads too much names the alternative', async () => {
  const keys = names('{large}', 10_001);
  await db.putMany(keys.map((key) => [key, 'x'] as const));
  const gets = db.transaction(async (tx) => (await tx.getMany([...keys, 'absent'])).length);
  await expect(gets).rejects.toThrow('db.snapshot()');
  const scan = db.transaction(async (tx) => (await Array.fromAsync(tx.scan({ prefix: '{large}' }))).length);
  await expect(scan).rejects.toThrow('db.snapshot()');
});
