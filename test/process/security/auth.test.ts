import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import type { Route } from '../../../packages/server/src/access/route-rules.ts';
import { tokenHash } from '../../../packages/server/src/access/tokens.ts';
import { SUBPROTOCOL } from '../../../packages/transport/src/ws/tuning.ts';
import { Authority } from '../../server/security/certificates.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla, Running } from '../../support/process/running.ts';

const UPGRADE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  'sec-websocket-protocol': SUBPROTOCOL,
};

/** For no token, a token without a user, a user with only a prefix, and an admin. A new route needs a row. */
const statuses: Record<Route | '/console', readonly number[]> = {
  '/startupz': [200, 200, 200, 200],
  '/livez': [200, 200, 200, 200],
  '/readyz': [200, 200, 200, 200],
  '/metrics': [200, 200, 200, 200],
  '/metrics/queues': [401, 401, 403, 200],
  '/api/status': [401, 401, 403, 200],
  '/console': [200, 200, 200, 200],
  '/console/user': [401, 401, 403, 200],
  '/console/live': [401, 401, 403, 101],
  '/console/traffic': [401, 401, 403, 404],
  '/client': [401, 401, 101, 101],
  '/client/prefixes': [401, 401, 403, 400],
  '/client/keys': [401, 401, 403, 400],
  '/client/value': [401, 401, 403, 400],
  '/client/queues': [401, 401, 403, 400],
  '/client/tags': [401, 401, 403, 400],
  '/client/sizes': [401, 401, 403, 400],
  '/client/disk': [401, 401, 403, 400],
};

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('access control is set up, enforced, audited and recovered on a store with TLS', async () => {
  const directory = temporaryDirectory();
  const file = (name: string): string => join(directory, name);
  const text = (name: string): string => readFileSync(file(name), 'utf8').trim();
  const save = (name: string, contents: string): void => writeFileSync(file(name), contents, { mode: 0o600 });
  const authority = await Authority.make();
  const { ca } = authority;
  save('ca.crt', ca);
  for (const name of ['shared', 'recovery']) save(name, `the-${name}-token-of-this-test`);
  for (const [name, role] of Object.entries({ s1: 'store', web: 'client' })) {
    const { cert, key } = await authority.issue([`flotilla://c1/${role}/${name}`]);
    save(`${name}.crt`, cert);
    save(`${name}.key`, key);
  }
  const endpoints = `127.0.0.1:${await freePorts(1)}`;
  const token = (name: string) => ['--tls-ca', file('ca.crt'), '--token-file', file(name)];
  const certificate = (name: string) => [
    '--tls-ca',
    file('ca.crt'),
    '--tls-cert',
    file(`${name}.crt`),
    '--tls-key',
    file(`${name}.key`),
  ];
  const container = [...certificate('s1'), '--token-file', file('shared')];
  const start = async (...more: string[]): Promise<Running> => {
    const args = [
      '--id',
      's1',
      '--data',
      file('data'),
      '--listen',
      endpoints,
      '--bootstrap',
      's1',
      '--shards',
      '4',
    ];
    const running = new Running(['store', ...args, ...container, '--log-level', 'error', ...more]);
    await running.line(/^store s1 is ready/);
    return running;
  };
  const run = (as: readonly string[], line: string, ...more: string[]) =>
    flotilla([...line.split(' '), ...more, ...as, '--endpoints', endpoints]);
  const ok = async (...args: Parameters<typeof run>): Promise<string> => {
    const { code, out, err } = await run(...args);
    expect(code, err).toBe(0);
    return out;
  };
  const request = (path: string, name?: string, query?: string) => {
    const isSocket = path === '/client' || path === '/console/live';
    const headers = {
      ...(isSocket && UPGRADE),
      ...(query !== undefined && { 'flotilla-query': query }),
      ...(name !== undefined && name !== 'web' && { authorization: `Bearer ${text(name)}` }),
    };
    const identity = name === 'web' && { cert: text('web.crt'), key: text('web.key') };
    const options = { ca, ...identity, headers, agent: false, checkServerIdentity: () => undefined };
    return new Promise<IncomingMessage>((resolve, reject) => {
      get(`https://${endpoints}${path}`, options, resolve)
        .on('upgrade', (response, socket, head) => {
          socket.unshift(head);
          resolve(response);
        })
        .on('error', reject);
    });
  };
  const statusOf = async (...args: Parameters<typeof request>) => {
    const { statusCode, socket } = await request(...args);
    socket.destroy();
    return statusCode;
  };

  const store = await start();
  const auditRecords = () =>
    store.err.flatMap((line) => (line.includes('"audit"') ? [JSON.parse(line)] : []));
  /** The log omits the denials of a user beyond ten per second, so the request is repeated until it has a record. */
  const expectDenialAudited = (record: object, path: string, query?: string) =>
    expect
      .poll(() => statusOf(path, 'shop', query).then(auditRecords), { interval: 200, timeout: 30_000 })
      .toContainEqual(
        expect.objectContaining({
          ...record,
          identity: 'user shop',
          result: 'denied',
          time: expect.any(String),
        }),
      );
  await ok(token('shared'), 'join 1 --stores s1');
  await ok(token('shared'), 'user add root --role admin --new-token', file('root'));
  expect(statSync(file('root')).mode & 0o777).toBe(0o600);
  const addShop = ['user add shop --role shop --cert web --new-token', file('shop')] as const;
  expect((await run(token('root'), ...addShop)).err).toContain('there is no role shop');
  expect(existsSync(file('shop'))).toBe(false);
  await ok(token('root'), 'role add shop --prefix shop/');
  await ok(token('root'), ...addShop);
  await ok(token('root'), 'auth enable');

  await ok(certificate('web'), 'put shop/k v');
  expect(await run(token('shop'), 'get other --json')).toMatchObject({
    code: 1,
    err: expect.stringContaining('FLOTILLA_PERMISSION_DENIED'),
  });
  const tls = { ca, cert: text('web.crt'), key: text('web.key') };
  for (const other of [text('shared'), 'a-token-that-nobody-has'])
    await expect(connect({ endpoints, tls, token: other })).rejects.toMatchObject({
      reason: 'unauthenticated',
    });

  for (const [path, expected] of Object.entries(statuses)) {
    const found = await Promise.all(
      [undefined, 'shared', 'shop', 'root'].map((name) => statusOf(path, name)),
    );
    expect(found, path).toEqual(expected);
  }
  await expectDenialAudited({ action: '/api/status' }, '/api/status');
  await ok(container, 'user grant shop --role monitor');
  // The monitor role opens the key browser, but adds no keys to those of the user's other roles. `web` is the
  // certificate of the user `shop`.
  await ok(token('root'), 'put other v');
  for (const [path, parameter, key, expected] of [
    ['/client/keys', 'prefix', 'shop/', [200, 200, 200]],
    ['/client/keys', 'prefix', '', [403, 403, 200]],
    ['/client/keys', 'prefix', 'flotilla/lock/', [403, 403, 200]],
    ['/client/value', 'key', 'shop/k', [200, 200, 200]],
    ['/client/value', 'key', 'other', [403, 403, 200]],
    ['/client/value', 'key', 'absent', [403, 403, 404]],
    ['/client/value', 'key', 'k'.repeat(1_025), [400, 400, 400]],
  ] as const) {
    const query = `${parameter}=${Buffer.from(key).toString('hex')}`;
    const found = await Promise.all(['shop', 'web', 'root'].map((name) => statusOf(path, name, query)));
    expect(found, `${path} ${key}`).toEqual(expected);
  }
  await expectDenialAudited(
    { action: 'scan', from: expect.stringMatching(/^127\.0\.0\.1:/) },
    '/client/keys',
    'prefix=',
  );
  const { socket: browser } = await request('/console/live', 'shop');
  let view = '';
  browser.on('data', (chunk) => {
    view += chunk;
  });
  await expect.poll(() => view, { timeout: 30_000 }).toContain('configNumber');
  await ok(token('shop'), 'debug bundle --out', file('bundle.gz'));
  await ok(token('root'), 'user revoke shop --role monitor');
  await expect.poll(() => view, { timeout: 30_000 }).toContain('permission denied');
  browser.destroy();

  await endAll();
  const records = auditRecords();
  for (const record of [
    { identity: 'user root', action: 'auth.enable', result: 'ok' },
    { identity: 'certificate of store s1', action: 'auth.grantUser', result: 'ok' },
  ]) {
    expect(records).toContainEqual(expect.objectContaining({ ...record, time: expect.any(String) }));
  }
  const visible = [store.err, view, gunzipSync(readFileSync(file('bundle.gz')))].join();
  for (const secret of [text('root'), tokenHash(text('root'))]) expect(visible).not.toContain(secret);

  await start('--recovery-token-file', file('recovery'));
  await ok(token('recovery'), 'user grant root --new-token', file('second'));
  expect(await ok(token('second'), 'user list')).toMatch(/^root +admin +- +\w{12},\w{12}$/m);
});
