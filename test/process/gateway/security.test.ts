import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commands } from '../../../packages/gateway/src/commands/table.ts';
import { routes } from '../../../packages/gateway/src/http/routes/table.ts';
import { Authority } from '../../server/security/certificates.ts';
import { HttpClient } from '../../support/process/http.ts';
import { call } from '../../support/process/in-process.ts';
import { HOST, hasRedis, outputOf, redisTool, startGateway } from '../../support/process/redis.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';
import { RespClient } from './resp-client.ts';

const directory = temporaryDirectory();
const file = (name: string): string => join(directory, name);
const tokenOf = (user: string): string => `the-token-of-the-user-${user}`;
const trust = ['--tls-ca', file('ca.crt')];
const listener = ['--listen-cert', file('gateway.crt'), '--listen-key', file('gateway.key')];
/** Both credentials have all rights. */
const own = ['--tls-cert', file('s1.crt'), '--tls-key', file('s1.key'), '--token-file', file('root')];
let address: string;
let root: Db;
let port: number;
let httpAddress: string;

function open(to = port, ecdhCurve = 'X25519'): RespClient {
  return new RespClient(connectTls({ host: HOST, port: to, ca: readFileSync(file('ca.crt')), ecdhCurve }));
}

/** Returns the first word of each reply. */
async function codes(client: RespClient, ...pipeline: string[]): Promise<string> {
  return (await client.send(...pipeline)).map((reply) => String(reply).split(/[ ,]/)[0]).join(' ');
}

beforeAll(async () => {
  for (const line of ['ca --cluster c1', 'store s1', `client gateway --hosts ${HOST}`])
    expect(await call(['cert', ...line.split(' '), '--dir', directory])).toMatchObject({ code: 0 });
  writeFileSync(file('root'), tokenOf('root'), { mode: 0o600 });
  address = `${HOST}:${await freePorts(1)}`;
  const args = ['--id=s1', '--bootstrap=s1', '--shards=4', '--data', file('data'), '--listen', address];
  await new Running(['store', ...args, ...trust, ...own]).line(/^store s1 is ready/);
  root = await connect({
    endpoints: address,
    tls: { ca: readFileSync(file('ca.crt')) },
    token: tokenOf('root'),
    timeoutMs: 60_000,
  });
  await root.admin.join({ 1: ['s1'], 2: ['s1'] });
  const { auth } = root.admin;
  await auth.addRole('orders', { read: ['orders/', 'catalog/'], write: ['orders/', 'inbox/'] });
  for (const [user, role] of Object.entries({ root: 'admin', shop: 'orders', former: 'orders' }))
    await auth.addUser(user, { roles: [role], tokens: [tokenOf(user)] });
  await auth.enable();
  for (const key of ['secret', 'catalog/1', 'orders/1']) await root.put(key, '7');
  httpAddress = `${HOST}:${await freePorts(1)}`;
  port = await freePorts(1);
  const listen = ['--listen', `${HOST}:${port}`, '--http', httpAddress];
  const env = {
    FLOTILLA_TLS_CERT: file('s1.crt'),
    FLOTILLA_TLS_KEY: file('s1.key'),
    FLOTILLA_TOKEN_FILE: file('root'),
  };
  const flags = ['--endpoints', address, '--timeout=30s', ...trust, ...listener, ...listen];
  await new Running(['gateway', ...flags], { env }).line(/^gateway is ready/);
});
afterAll(async () => {
  await root.close();
  await endAll();
  removeDirectories();
});

test('a deletion in steps stops at a denied key, and says whether it has deleted others', async () => {
  using client = open();
  const absent = Array.from({ length: 10_000 }, (_, at) => `orders/absent/${at}`);
  await client.send(`AUTH ${tokenOf('shop')}`, 'SET orders/old 1');
  expect(await client.call('DEL orders/old secret')).toMatch(/^-NOPERM/);
  expect(await client.call(['DEL', 'secret', ...absent, 'orders/old'])).toMatch(/^-NOPERM/);
  expect(await client.call(['DEL', 'orders/old', ...absent, 'secret'])).toMatch(/^-UNKNOWN .* deleted 1 key/);
  expect((await root.get('secret'))?.text()).toBe('7');
});

test('without AUTH no command runs, although the gateway was given credentials', async () => {
  using client = open();
  for (const [name, { arity }] of commands) {
    if (['auth', 'quit', 'reset'].includes(name)) continue;
    const words = [...name.split('|'), 'secret', '1', '1'].slice(0, Math.abs(arity));
    expect(await client.call(words), name).toBe('-NOAUTH Authentication required.');
  }
});

function https(user?: string): HttpClient {
  const headers = user === undefined ? {} : { authorization: `Bearer ${tokenOf(user)}` };
  return new HttpClient(`https://${httpAddress}`, { ca: readFileSync(file('ca.crt')), headers });
}

test.each([...routes.values()])(
  'HTTP: $name needs a token with a role for its keys',
  async ({ name, example }) => {
    const statusOf = async (user: string | undefined, prefix: string): Promise<number> =>
      (await https(user).send(name, JSON.stringify(example).replaceAll('app/', `${prefix}http/`))).status;
    expect([await statusOf(undefined, 'orders/'), await statusOf('nobody', 'orders/')]).toEqual([401, 401]);
    const isRead = ['get', 'get-many', 'scan', 'count', 'ttl', 'watch', 'leader'].includes(name);
    const isBlindWrite = ['put', 'delete', 'expire', 'persist'].includes(name);
    for (const [prefix, isAllowed] of Object.entries({
      'orders/': true,
      'catalog/': isRead,
      'inbox/': isBlindWrite,
      'other/': false,
    })) {
      const lock = `${prefix}http/${name}`;
      const held = 'token' in example && {
        ...example,
        lock,
        token: (await https('root').call('lock', { lock, ttl: '1m' })).token,
      };
      const status = held ? (await https('shop').send(name, held)).status : await statusOf('shop', prefix);
      expect(status, prefix).toBe(isAllowed ? 200 : 403);
    }
    await root.deleteRange({ prefix: 'orders/http/' });
  },
);

test('HTTP: a revocation ends open streams and lock waits', async () => {
  await root.admin.auth.addUser('leaving', { roles: ['orders'], tokens: [tokenOf('leaving')] });
  const api = https('leaving');
  await using _held = await root.lock('orders/held', { ttl: 60_000 });
  const waiting = api.send('lock', { lock: 'orders/held', ttl: '2s', wait: '1m' });
  using stream = await api.watch({ prefix: 'orders/' });
  await root.admin.auth.removeUser('leaving');
  await expect(stream.events(1)).rejects.toThrow('revoked');
  expect([(await waiting).status, (await api.send('get', { key: 'orders/1' })).status]).toEqual([401, 401]);
});

test('AUTH needs a known token and the name of its user, and RESET ends it', async () => {
  using client = open();
  for (const wrong of [tokenOf('nobody'), `root ${tokenOf('shop')}`, 'a\r\nb', ''])
    expect(await codes(client, `AUTH ${wrong}`, 'GET orders/1')).toBe('-WRONGPASS -NOAUTH');
  expect(await codes(client, `AUTH ${tokenOf('root')}`, 'GET secret', 'RESET', 'GET secret')).toBe(
    '+OK $7 +RESET -NOAUTH',
  );
  expect(await codes(client, `HELLO 3 AUTH shop ${tokenOf('shop')}`, 'AUTH wrong', 'ACL WHOAMI')).toBe(
    '% -WRONGPASS $shop',
  );
});

test('repeated failed logins are reported as such, and do not lock out a valid token', async () => {
  const token = tokenOf('late');
  await root.admin.auth.addUser('late', { roles: ['orders'], tokens: [token] });
  using clients = new DisposableStack();
  const tokens = [...Array.from({ length: 20 }, (_, at) => tokenOf(`nobody${at}`)), token];
  const replies = await Promise.all(tokens.map((each) => codes(clients.use(open()), `AUTH ${each}`)));
  expect(replies).toEqual(tokens.map((each) => (each === token ? '+OK' : '-WRONGPASS')));
});

test('a user can neither read nor change keys outside its prefixes', async () => {
  using client = open();
  await client.call(`AUTH shop ${tokenOf('shop')}`);
  const before = await root.getMany(['secret', 'orders/1']);
  for (const [name, command] of commands) {
    if (!('keys' in command) || command.keys === 0) continue;
    const words = [name, 'secret', command.keys === 2 ? 'orders/1' : '1', '1'].slice(
      0,
      Math.abs(command.arity),
    );
    expect(await codes(client, words.join(' '), 'MULTI', words.join(' '), 'EXEC'), name).toBe(
      '-NOPERM +OK +QUEUED -NOPERM',
    );
  }
  for (const line of [
    'MSET orders/1 x secret x',
    'RENAME orders/1 catalog/1',
    'SCAN 0',
    'KEYS *',
    'DBSIZE',
    'WATCH secret',
  ])
    expect(await client.call(line), line).toMatch(/^-NOPERM/);
  expect(await root.getMany(['secret', 'orders/1'])).toEqual(before);
  expect(await client.scan('MATCH', 'orders/*', 'COUNT', '1')).toEqual(['$orders/1']);
});

test('scripts and other databases have the permissions of the user', async () => {
  using client = open();
  await client.call(`AUTH shop ${tokenOf('shop')}`);
  const run = async (body: string) => String(await client.call(['EVAL', body, '0'])).split(' ')[0];
  const write = "redis.call('set', 'orders/script', 1)";
  expect(await run(`${write} return redis.pcall('get', 'secret')`)).toBe('-NOPERM');
  expect(await run(`${write} return redis.pcall('incr', 'catalog/1')`)).toBe('-NOPERM');
  expect(await root.get('orders/script')).toBeUndefined();
  expect(await run(`${write} return redis.call('get', 'catalog/1')`)).toBe('$7');
  await root.delete('orders/script');

  const inFirst = ['SELECT 1', 'SET orders/1 x', 'KEYS orders/*', 'FLUSHDB', 'SELECT 2', 'GET orders/1'];
  expect(await codes(client, ...inFirst)).toBe('+OK -NOPERM -NOPERM -NOPERM +OK -NOPERM');
  const first = ['~redis-db.5f0c2e9a71d4/1/'];
  await root.admin.auth.addRole('first', { read: first, write: first });
  await root.admin.auth.addUser('tenant', { roles: ['first'], tokens: [tokenOf('tenant')] });
  expect(await codes(client, `AUTH ${tokenOf('tenant')}`, ...inFirst)).toBe('+OK +OK +OK * +OK +OK -NOPERM');
});

test('commands that are combined keep their own permissions', async () => {
  using client = open();
  await client.call(`AUTH ${tokenOf('shop')}`);
  expect(await codes(client, 'SET catalog/1 x', 'GET catalog/1', 'SET inbox/1 x', 'GET inbox/1')).toBe(
    '-NOPERM $7 +OK -NOPERM',
  );
  expect(await codes(client, 'SET inbox/2 x', 'INCR orders/n', 'GET secret', 'INCR orders/n')).toBe(
    '+OK :1 -NOPERM :2',
  );
});

test('revocation reaches open connections', async () => {
  using client = open();
  const [auth, tokens] = [`AUTH ${tokenOf('former')}`, [tokenOf('former')]];
  expect(await codes(client, auth, 'GET orders/1')).toBe('+OK $7');
  await root.admin.auth.revokeUser('former', { roles: ['orders'] });
  expect(await codes(client, 'GET orders/1')).toBe('-NOPERM');
  await root.admin.auth.grantUser('former', { roles: ['orders'] });
  expect(await codes(client, 'GET orders/1')).toBe('$7');
  await root.admin.auth.removeUser('former');
  expect(await codes(client, 'GET orders/1', 'SET orders/2 x', auth)).toBe('-NOPERM -NOPERM -WRONGPASS');
  await root.admin.auth.addUser('former', { roles: ['orders'], tokens });
  expect(await codes(client, auth, 'GET orders/1')).toBe('+OK $7');
});

test.skipIf(!hasRedis)('redis-cli authenticates over TLS', async () => {
  const args = [
    '--tls',
    '--cacert',
    file('ca.crt'),
    '--no-auth-warning',
    '--user',
    'shop',
    '--pass',
    tokenOf('shop'),
  ];
  expect(await outputOf(redisTool('redis-cli', port, [...args, 'get', 'orders/1']))).toBe('7');
});

test('shared credentials apply only without AUTH, and post-quantum TLS can be required', async () => {
  const shared = await startGateway(
    [address],
    ...trust,
    ...listener,
    ...own,
    '--share-credentials',
    '--tls-post-quantum=require',
  );
  using client = open(shared.port, 'X25519MLKEM768');
  expect(await codes(client, 'GET secret', `AUTH ${tokenOf('shop')}`, 'GET secret')).toBe('$7 +OK -NOPERM');
  expect(await codes(client, 'RESET', 'AUTH wrong', 'GET secret')).toBe('+RESET -WRONGPASS -NOAUTH');
  using classical = open(shared.port);
  await expect(classical.read()).rejects.toThrow(/handshake failure/);
});

test('a gateway warns of expiry, and reloads its certificate and CA without closing connections', async () => {
  const authority = await Authority.make();
  const [cert, key, ca] = [file('renewed.crt'), file('renewed.key'), file('renewed-ca.crt')];
  const certify = async (days: number): Promise<void> => {
    const issued = await authority.issue([], { days, more: [{ type: 'ip', value: HOST }] });
    writeFileSync(key, issued.key);
    writeFileSync(cert, issued.cert);
  };
  await certify(3.5);
  copyFileSync(file('ca.crt'), ca);
  const gateway = await startGateway([address], '--listen-cert', cert, '--listen-key', key, '--tls-ca', ca);
  const logged = (pattern: RegExp): Promise<string> =>
    until(`${pattern}`, async () => gateway.process.err.find((line) => pattern.test(line)));
  const dial = () => connectTls({ host: HOST, port: gateway.port, ca: authority.ca });
  const daysLeft = async (client: RespClient): Promise<number> =>
    Math.floor(
      Number(/certificate_left_seconds:(\d+)/.exec(String(await client.call('INFO')))?.[1]) / 86_400,
    );
  await logged(/certificate-expires .*"daysLeft":3/);
  using early = new RespClient(dial());
  await early.call(`AUTH ${tokenOf('root')}`);
  expect(await daysLeft(early)).toBe(3);

  await certify(60.5);
  writeFileSync(ca, authority.ca);
  await logged(/secrets-reloaded .*renewed\.crt/);
  await logged(/secrets-reloaded .*renewed-ca\.crt/);
  expect(await daysLeft(early)).toBe(60);
  const socket = dial();
  using late = new RespClient(socket);
  // The new CA did not issue the store's certificate, so a new client of the cluster cannot connect.
  expect(await late.call(`AUTH ${tokenOf('shop')}`)).toMatch(/^-.*certificate/);
  expect(socket.getPeerX509Certificate()?.toString().trim()).toBe(readFileSync(cert, 'utf8').trim());
});

test('invalid settings are refused', async () => {
  // The port is taken by this test's gateway, so none of these could listen.
  const cases = [
    [['--listen', `0.0.0.0:${port}`], /not a loopback address.*--insecure/],
    [listener.slice(0, 2), /give both/],
    [[...listener.slice(0, 3), file('s1.key')], /not a PEM certificate and its key/],
    [['--share-credentials'], /needs --token-file/],
    [[], /cannot listen on .*EADDRINUSE/],
  ] as const;
  for (const [args, message] of cases) {
    const result = await call([
      'gateway',
      '--endpoints',
      address,
      '--listen',
      `${HOST}:${port}`,
      ...trust,
      ...args,
    ]);
    expect(result).toMatchObject({ code: 1, err: expect.stringMatching(message) });
  }
});
