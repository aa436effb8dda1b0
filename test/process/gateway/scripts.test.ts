// @module-tag release
import { connect, type Db } from '@flotilla/client';
import { Gateway, type GatewayOptions } from '@flotilla/gateway';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { HOST } from '../../support/process/redis.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { type RawReply, RespClient } from './resp-client.ts';

// Scripts and numbered databases, where they differ from Redis or depend on the cluster.

const like = (pattern: RegExp): unknown => expect.stringMatching(pattern);
const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));
const script = (source: string, ...keys: string[]): string[] => ['EVAL', source, `${keys.length}`, ...keys];
const WRITE = "redis.call('set', 'written', 1) ";
let cluster: Cluster;
let db: Db;
let gateway: Gateway;

function start(options: Partial<GatewayOptions>): Promise<Gateway> {
  return Gateway.start({
    host: HOST,
    port: 0,
    timeoutMs: 60_000,
    connect: () => connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 }),
    warn: expect.unreachable,
    ...options,
  });
}

function open({ port } = gateway): RespClient {
  const client = new RespClient(port);
  onTestFinished(() => client[Symbol.dispose]());
  return client;
}

beforeAll(async () => {
  cluster = await Cluster.start({ stores: 1, args: ['--groups', '2', '--shards', '4'] });
  db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  gateway = await start({ scriptTimeoutMs: 30_000 });
});
afterAll(async () => {
  await gateway.close();
  await db.close();
  await endAll();
  removeDirectories();
});

test('scripts are serializable with each other and with plain writes, also on undeclared keys', async () => {
  const move = `local from = redis.call('get', 'from') redis.call('set', 'from', from - 1)
    redis.call('set', 'to', redis.call('get', 'to') + 1)`;
  const sum = script("return redis.call('get', 'from') + redis.call('get', 'to')", 'from');
  await open().call('MSET from 1000 to 0');
  const steps = [
    [script(move, 'from', 'to')],
    [script(move, 'from')],
    [script(move)],
    ['MULTI', 'DECR from', 'INCR to', 'EXEC'],
  ];
  await Promise.all(
    [...steps, ...steps].map(async (step) => {
      const client = open();
      for (let turn = 0; turn < 5; turn++) {
        expect(String(await client.send(...step))).not.toContain('-');
        expect(await client.call(sum)).toBe(':1000');
      }
    }),
  );
  expect(await open().call('MGET from to')).toEqual(['*', '$960', '$40']);
});

test('a script can name keys by values, time and random numbers, and keeps their expiry', async () => {
  const client = open();
  await client.send('MSET link1 link2 link2 link3', 'SET link3 5 EX 5000');
  const follow = `redis.call('set', 'at' .. table.concat(redis.call('time')) .. math.random(1e9), 1)
    return redis.call('incr', redis.call('get', redis.call('get', KEYS[1])))`;
  expect(await client.send(script(follow, 'link1'), 'TTL link3')).toEqual([':6', like(/^:(5000|49\d\d)$/)]);
  expect(await db.count({ prefix: 'at' })).toBe(1);
});

test.each([
  ["error('stop')", /^-ERR user_script:1: stop script: \w{40}, on @user_script:1\.$/],
  [
    "redis.call('hset', 'h', 'f', 1)",
    /^-ERR unknown command 'hset' in a script: .* no data types but strings/,
  ],
  ['local t = {} t[1] = t return t', /more than 100 levels/],
  ['local function f() return 1 + f() end f()', /stack overflow/],
  ["local s = 'x' while true do pcall(function() s = s .. s end) end", /more than 64 MiB of memory/],
  ["return #('x'):rep(2^30)", /more than 64 MiB of memory/],
  ["local s, t = ('x'):rep(2^10):rep(2^10), {} for i = 1, 17 do t[i] = s end return t", /limit|more than/],
  ["for i = 1, 3 do redis.call('setrange', 'big' .. i, 2^20 - 1, 'x') end", /limit 2.* MiB/],
  ["for i = 1, 99 do redis.pcall('setrange', 'big' .. i, 2^20 - 1, 'x') end", /holds more than/],
  ["for i = 1, 10000 do redis.pcall('get', 'absent' .. i) end", /more than 10000 keys/],
  [' '.repeat(2 ** 18), /more than 262144 bytes/],
  ["cjson.encode(cjson.decode(('['):rep(490) .. (']'):rep(490)))", /C stack overflow/],
  ['redis.setresp(3)', /only redis.setresp\(2\)/],
  ...['io', 'os', 'require', 'dofile', 'loadfile', 'debug', 'package'].map(
    (name) => [`return ${name}`, /nonexistent global variable/] as const,
  ),
] as const)('failing script %# writes nothing, and its neighbours run', async (source, message) => {
  const count = script("return redis.call('incr', KEYS[1])", 'count');
  const replies = await open().send('DEL count', count, script(WRITE + source), count, 'GET written');
  expect(replies.slice(1)).toEqual([':1', like(message), ':2', 'null$']);
});

test('endless scripts are stopped, and delay neither plain commands on their keys nor the scripts of other tokens', async () => {
  const strict = await start({ scriptTimeoutMs: 1500 });
  onTestFinished(() => strict.close());
  const other = open(strict);
  await other.send('AUTH other', script('return 1'));
  const stopped: RawReply[] = [];
  const endless = times(4, async (at) => {
    const loop = `${WRITE} while true do pcall(string.find, ('a'):rep(99), ('a*'):rep(99) .. 'b') end`;
    stopped.push(await open(strict).call(script(loop, `endless${at}`)));
  });
  const plain = open(strict);
  for (let turn = 1; turn <= 5; turn++) expect(await plain.call('INCR endless0')).toBe(`:${turn}`);
  expect(await other.call(script('return 2'))).toBe(':2');
  expect(stopped).toEqual([]);
  await Promise.all(endless);
  expect(stopped).toEqual(times(4, () => '-ERR the script ran for more than 1500 ms: nothing was applied'));
  expect(await plain.call(script("return redis.call('exists', 'written')"))).toBe(':0');
});

test('the scripts of one EXEC share one time limit', async () => {
  const strict = await start({ scriptTimeoutMs: 1000 });
  onTestFinished(() => strict.close());
  const scripts = times(5000, () => script("redis.call('incr', KEYS[1]) for i = 1, 5e5 do end", 'slow'));
  const replies = await open(strict).send('MULTI', ...scripts, 'EXEC', 'GET slow');
  expect(replies.slice(-2)).toEqual([like(/^-ERR .* more than 1000 ms in all/), 'null$']);
});

test('the replies of scripts count as values of running commands', async () => {
  const small = await start({ scriptTimeoutMs: 30_000, maxRunningBytes: 5000 });
  onTestFinished(() => small.close());
  const client = open(small);
  expect(await client.call(script(`${WRITE} return ('x'):rep(5000)`))).toMatch(/^-TRYAGAIN .* 5000 bytes/);
  expect(await client.call('GET written')).toBe('null$');
});

test('--script-timeout must leave time for the commit', async () => {
  const command = new Running([
    'gateway',
    `--listen=${HOST}:${gateway.port}`,
    '--endpoints',
    cluster.endpoints.join(','),
    '--script-timeout=3s',
  ]);
  expect((await command.exit).code).not.toBe(0);
  expect(command.err.join()).toContain('set --timeout to at least 6000ms');
});

test('a script inherits no state, and each token has its own bounded cache', async () => {
  const [client, other] = [open(), open()];
  const change = 'cjson.encode_number_precision(2) pcall(rawset, redis, "call", nil) collectgarbage("stop")';
  const sha = String(
    await client.call(['SCRIPT', 'LOAD', 'return cjson.encode(1.2345) .. type(redis.call)']),
  ).slice(1);
  expect(await client.send(script(change), `EVALSHA ${sha} 0`)).toEqual(['null$', '$1.2345function']);
  expect(await other.send('AUTH other', `EVALSHA ${sha} 0`, 'SCRIPT FLUSH')).toEqual([
    '+OK',
    like(/^-NOSCRIPT/),
    '+OK',
  ]);
  const fill = (first: number) => times(3, (at) => ['SCRIPT', 'LOAD', `--${first + at}`.padEnd(2 ** 18)]);
  const exists = `SCRIPT EXISTS ${sha}`;
  expect((await client.send(...fill(0), exists, ...fill(3), exists)).at(-1)).toEqual(['*', ':1']);
  expect((await client.send(...fill(0), ...fill(3), exists)).at(-1)).toEqual(['*', ':0']);
});

test('no key of database 0 names a key of another database', async () => {
  const client = open();
  await db.deleteRange({ prefix: '' });
  await client.send('SELECT 1', 'SET k one', 'SELECT 10', 'SET k ten', 'SELECT 0');
  const [stored = ''] = await Array.fromAsync(db.keys({}), ({ key }) => key);
  const keys = ['a', '~', stored.replace('1/k', ''), stored.replace('1/k', '0/k'), stored, '~z', '\xff'];
  expect(
    await client.send(['GET', stored], ['MSET', ...keys.flatMap((key) => [key, 'zero'])], 'DBSIZE'),
  ).toEqual(['null$', '+OK', `:${keys.length}`]);
  for (const start of ['', '~', '~r', stored.slice(0, -3), stored.slice(0, -2), stored]) {
    const expected = keys.filter((key) => key.startsWith(start)).map((key) => `$${key}`);
    expect(await client.call(`KEYS ${start}*`)).toEqual(['*', ...expected]);
    expect(await client.scan('MATCH', `${start}*`, 'COUNT', '2')).toEqual(expected);
  }
  expect(await client.send(['DEL', ...keys], 'DBSIZE', 'SELECT 1', 'GET k', 'FLUSHDB')).toEqual([
    `:${keys.length}`,
    ':0',
    '+OK',
    '$one',
    '+OK',
  ]);
  expect(await client.call(['GET', 'k'.repeat(999)])).toBe('null$');
  expect(await client.call(['GET', 'k'.repeat(1000)])).toBe('-ERR a key must have 1 to 999 bytes, not 1000');
  expect(await client.send('SELECT 10', 'KEYS *', 'RESET', 'KEYS *')).toEqual([
    '+OK',
    ['*', '$k'],
    '+RESET',
    ['*'],
  ]);
});

test('scripts have 64-bit integers, and the name server', async () => {
  const lock = `server.call('set', KEYS[1], ('%d'):format(1700000000000), 'pxat', ('%d'):format(server.call('time')[1] * 1000 + 6e5))`;
  expect(await open().send(script(lock, 'wide'), 'GET wide')).toEqual(['null$', '$1700000000000']);
});

test('KEYS and SCAN in a script see the uncommitted writes of their database', async () => {
  const client = open();
  await client.send('MSET own:a 1 own:b 1 own:c 1 own:e 1');
  const source = `redis.call('del', 'own:b') redis.call('mset', 'own:d', 1, 'own:dd', 1)
    redis.call('select', 2) redis.call('set', 'own:x', 1) redis.call('select', 0)
    local cursor, found = 0, {}
    repeat local page = redis.call('scan', tostring(cursor), 'match', 'own:?', 'count', 1)
      cursor, found[#found + 1] = tonumber(page[1]), table.concat(page[2]) until cursor == 0
    return {table.concat(found), table.concat(redis.call('keys', '*own:?'))}`;
  const replies = await client.send('MULTI', 'DEL own:a', 'SET own:f 1', script(source), 'EXEC');
  expect(replies.at(-1)?.at(-1)).toEqual(['*', ...times(2, () => '$own:cown:down:eown:f')]);
  expect(await client.call(script("return redis.pcall('scan', 7).err"))).toMatch(/^\$ERR invalid cursor/);
});

test.each([
  [100, 'share their commits', "'keys'"],
  [20, 'conflict', "'ke' .. 'ys'"],
])('%i scripts that list keys and %s do not exceed a quota', async (count, _, command) => {
  const prefix = `seat${count}:`;
  const source = `if #redis.call(${command}, '${prefix}*') < 5 then return redis.call('incr', KEYS[1]) end return 0`;
  const replies = await Promise.all(times(count, (at) => open().call(script(source, `${prefix}${at}`))));
  expect(replies.map(String).sort()).toEqual(times(count, (at) => (at < count - 5 ? ':0' : ':1')));
  expect(await db.count({ prefix })).toBe(5);
});

test('a script lists 10,000 keys, and more with one SCAN per call', async () => {
  const client = open();
  await db.putMany(times(10_000, (at) => [`many:${at}`, '2'] as const));
  const count = script("return #redis.call('keys', 'many:*')");
  const sum = script(
    "local n = 0 for _, key in ipairs(redis.call('keys', 'many:1*')) do n = n + redis.call('get', key) end return n",
  );
  expect([await client.call(count), await client.call(sum)]).toEqual([':10000', ':2222']);
  await db.put('many:more', '2');
  expect(await client.call(count)).toMatch(/^-ERR the script examines more than 10000 keys/);
  const step = script(`local page = redis.call('scan', ARGV[1], 'match', 'many:*', 'count', 1000)
    redis.call('del', unpack(page[2])) return page[1]`);
  let cursor = '$0';
  do {
    cursor = String(await client.call([...step, cursor.slice(1)]));
    expect(cursor).toMatch(/^\$\d+$/);
  } while (cursor !== '$0');
  expect(await db.count({ prefix: 'many:' })).toBe(0);
});

test('MSET takes 10,000 keys and DEL more, also in one shard', async () => {
  const client = open();
  for (const prefix of ['spread', '{one}']) {
    const keys = times(10_000, (at) => `${prefix}${at}`);
    expect(await client.call(['MSET', ...keys.flatMap((key) => [key, 'x'.repeat(100)])])).toBe('+OK');
    const tooMany = [...keys, 'more'];
    expect(await client.call(['MSET', ...tooMany.flatMap((key) => [key, ''])])).toMatch(
      /^-ERR .* at most 10000 keys/,
    );
    expect(await client.call(['DEL', ...tooMany])).toBe(':10000');
    expect(await db.count({ prefix })).toBe(0);
  }
});
