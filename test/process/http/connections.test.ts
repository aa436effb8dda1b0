// @module-tag release
import { once } from 'node:events';
import { Agent } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect, type Db } from '@flotilla/client';
import { HttpGateway, type HttpGatewayOptions } from '@flotilla/gateway/http';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { httpLimits } from '../../../packages/gateway/src/limits.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { HttpClient, upload } from '../../support/process/http.ts';
import { HOST, startGateway } from '../../support/process/redis.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { pause, until } from '../../support/process/waits.ts';
import { RespClient } from '../gateway/resp-client.ts';
import { hasNginx, startNginx } from './nginx.ts';

// What happens to the connections of a gateway: refusals, shutdown and monitoring.

const MIB = 2 ** 20;
const defaultLimits = { ...httpLimits };
let cluster: Cluster;
let db: Db;

beforeAll(async () => {
  cluster = await Cluster.start({ stores: 1, args: ['--shards=4'] });
  db = await connect({ endpoints: cluster.endpoints });
});
afterEach(() => {
  Object.assign(httpLimits, defaultLimits);
});
afterAll(async () => {
  await db.close();
  await endAll();
  removeDirectories();
});

async function start(options: Partial<HttpGatewayOptions> = {}) {
  const gateway = await HttpGateway.start({
    host: HOST,
    port: 0,
    timeoutMs: 30_000,
    connect: () => connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 }),
    warn: expect.fail,
    ...options,
  });
  const agent = new Agent({ keepAlive: true });
  return Object.assign(new HttpClient(`http://${HOST}:${gateway.port}`, { agent }), {
    port: gateway.port,
    close: () => gateway.close(),
    [Symbol.asyncDispose]: () => gateway.close(0),
  });
}

describe('a client that reads only after it has sent a large body', () => {
  test.each([
    [415, { 'content-type': 'text/plain' }, 8],
    [401, { authorization: 'Basic eDp5' }, 8],
    [403, { origin: 'https://app.example' }, 8],
    [417, { expect: 'nothing' }, 8],
    [431, { cookie: 'c'.repeat(20_000) }, 8],
    [400, { 'bad name': '1' }, 8],
    [413, {}, 20],
  ])('gets its %i', async (status, headers, mebibytes) => {
    Object.assign(httpLimits, { lingerMs: 60_000 });
    await using api = await start();
    expect(await upload(api.url, headers, mebibytes * MIB)).toMatchObject({
      status,
      error: { outcome: 'not-applied' },
    });
  });

  test('gets 429 beyond the limit of connections', async () => {
    await using api = await start({ maxConnections: 1 });
    await api.call('get', { key: 'k' });
    expect(await upload(api.url, {}, 8 * MIB)).toMatchObject({
      status: 429,
      error: { code: 'FLOTILLA_OVERLOADED' },
    });
    await api.call('get', { key: 'k' });
  });
});

test('a malformed pipelined request is not answered in place of the one before it', async () => {
  await using api = await start();
  const socket = connectTcp(api.port, HOST);
  socket.write(
    'POST /v1/increment HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 11\r\n\r\n{"key":"p"}?\r\n\r\n',
  );
  expect(await text(socket)).toBe('');
});

describe.skipIf(!hasNginx)('behind nginx', () => {
  test('refused uploads take no gateway out of service, even with the defaults of nginx', async () => {
    await using first = await start();
    await using second = await start();
    await using nginx = await startNginx([first.url, second.url], { hasDefaults: true });
    const api = new HttpClient(nginx.url);
    for (let count = 0; count < 30; count++)
      expect(
        await api.send('put', ' '.repeat(900_000), { headers: { 'content-type': 'text/plain' } }),
      ).toMatchObject({ status: 415 });
    await api.call('get', { key: 'k' });
  });

  test('the supplied configuration admits the largest value, and reports an unknown outcome without a gateway', async () => {
    const gateway = await start();
    await using nginx = await startNginx([gateway.url]);
    const api = new HttpClient(nginx.url);
    await api.call('put', { key: 'k', valueHex: 'ff'.repeat(MIB) });
    await gateway[Symbol.asyncDispose]();
    expect(await api.send('delete', { key: 'k' })).toMatchObject({
      status: 504,
      error: { outcome: 'unknown' },
    });
  });
});

describe('a stopping gateway', () => {
  test('completes a reply that its reader has not yet accepted', async () => {
    Object.assign(httpLimits, { lingerMs: 20 });
    await using api = await start();
    await db.put('large', new Uint8Array(MIB).fill(255));
    const response = await api.open('get-many', { keys: Array(7).fill('large') });
    const closed = api.close();
    await pause(200);
    expect(JSON.parse(await text(response)).records).toHaveLength(7);
    await closed;
  });

  test.each([
    ['scan', { prefix: 'none/' }],
    ['lock', { lock: 'free', ttl: '2s' }],
  ])('serves one more %s on an idle connection, and refuses new connections', async (name, body) => {
    Object.assign(httpLimits, { lingerMs: 60_000 });
    await using api = await start();
    await api.call('get', { key: 'none' });
    const closed = api.close();
    await until('the port to close', () => {
      const socket = connectTcp(api.port, HOST);
      return once(socket, 'connect').then(
        () => void socket.destroy(),
        () => true,
      );
    });
    const response = (await api.open(name, body)).resume();
    expect([response.statusCode, response.headers.connection]).toEqual([200, 'close']);
    await closed;
  });
});

test('the probes and metrics follow the cluster, on the port of the API and on their own', async () => {
  const port = await freePorts(2);
  const urls = [port, port + 1].map((each) => `http://${HOST}:${each}`) as [string, string];
  const gateway = await startGateway(
    cluster.endpoints,
    `--http=${HOST}:${port}`,
    `--monitor=${HOST}:${port + 1}`,
  );
  const statuses = (path: string): Promise<number[]> =>
    Promise.all(urls.map(async (url) => (await fetch(url + path)).status));
  const metrics = async (): Promise<string[]> =>
    (await (await fetch(`${urls[1]}/metrics`)).text()).split('\n');
  const untilReady = (): Promise<unknown> =>
    until('readiness', async () => (await statuses('/readyz')).join() === '200,200' || undefined);
  await untilReady();
  expect(await statuses('/v1/openapi.json')).toEqual([200, 404]);
  const api = new HttpClient(urls[0]);
  using redis = new RespClient(connectTcp(gateway.port, HOST));
  await api.send('get', {});
  await redis.send('get none', 'no-such-command');

  const { pid } = cluster.store('s1');
  process.kill(pid, 'SIGSTOP');
  try {
    await Promise.all([
      api.send('get', { key: 'none' }),
      redis.send('get none'),
      until(
        'the stores to be missed',
        async () => (await statuses('/readyz')).join() === '503,503' || undefined,
      ),
    ]);
    expect(await statuses('/livez')).toEqual([200, 200]);
    expect(await metrics()).toEqual(
      expect.arrayContaining([
        'flotilla_gateway_ready 0',
        'flotilla_gateway_connections{protocol="redis"} 1',
        'flotilla_gateway_requests_total{protocol="redis"} 3',
        'flotilla_gateway_failures_total{protocol="redis"} 1',
        'flotilla_gateway_requests_total{protocol="http"} 3',
        'flotilla_gateway_failures_total{protocol="http"} 1',
        'flotilla_gateway_http_replies_total{status="400"} 1',
        'flotilla_gateway_http_request_seconds_count 3',
      ]),
    );
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await untilReady();
  expect(await gateway.process.stop()).toMatchObject({ code: 0 });
});

test('a gateway that has no token yet is ready, and does not repeat its refused probe', async () => {
  const token = 'the-token-of-the-user-root';
  await db.admin.auth.addUser('root', { roles: ['admin'], tokens: [token] });
  await using admin = await connect({ endpoints: cluster.endpoints, token });
  await admin.admin.auth.enable();
  let attempts = 0;
  await using api = await start({
    connect() {
      attempts++;
      return connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
    },
  });
  for (let count = 0; count < 3; count++)
    await until('readiness', async () => (await fetch(`${api.url}/readyz`)).ok || undefined);
  expect(attempts).toBe(1);
});
