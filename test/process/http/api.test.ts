import { connect as connectTcp } from 'node:net';
import { text } from 'node:stream/consumers';
import { ClusterMismatchError, connect, type Db, UnavailableError } from '@flotilla/client';
import { HttpGateway, type HttpGatewayOptions } from '@flotilla/gateway/http';
import { Validator } from '@seriousme/openapi-schema-validator';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { SharedField } from '../../../packages/gateway/src/http/shared-field.ts';
import { httpLimits } from '../../../packages/gateway/src/limits.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { runStep, stepsOf } from '../../support/process/guide-steps.ts';
import { HttpClient, isDescribedRequest, type Json } from '../../support/process/http.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { makeShellContext } from '../../support/process/shell.ts';
import { pause, until } from '../../support/process/waits.ts';
import { buildGo, type Example, hasGo, hasPython, python } from './examples.ts';
import { runGeneratedClient } from './generated-client.ts';
import { variantsOf } from './invalid-requests.ts';
import { startNginx } from './nginx.ts';
import { startProxy } from './proxy.ts';

// The API that `flotilla dev` serves, and further gateways in this process. Roles and TLS are in ../gateway/security.test.ts.
// The long suite `nginx` runs this file with nginx in front of each gateway.

const MIB = 2 ** 20;
const throughNginx = process.env.FLOTILLA_THROUGH_NGINX === '1';
const defaultLimits = { ...httpLimits };
let cluster: Cluster;
let db: Db;
let api: HttpClient;
let description: Json;

beforeAll(async () => {
  cluster = await Cluster.start({ stores: 1, args: ['--shards=8'] });
  db = await connect({ endpoints: cluster.endpoints });
  api = new HttpClient(await publish(String((await cluster.dev.event('ready')).http)));
  description = await (await fetch(`${api.url}/v1/openapi.json`)).json();
});
beforeEach(() => {
  Object.assign(httpLimits, { lingerMs: 50 });
});
afterEach(() => {
  Object.assign(httpLimits, defaultLimits);
  vi.restoreAllMocks();
});
afterAll(async () => {
  await db.close();
  await endAll();
  removeDirectories();
});

async function publish(url: string): Promise<string> {
  return throughNginx ? (await startNginx([url])).url : url;
}

async function another(options: Partial<HttpGatewayOptions> = {}) {
  const { timeoutMs = 10_000 } = options;
  const client = await connect({ endpoints: cluster.endpoints, timeoutMs });
  const gateway = await HttpGateway.start({
    host: '127.0.0.1',
    port: 0,
    timeoutMs,
    connect: async () => client,
    warn: expect.fail,
    ...options,
  });
  const close = (): Promise<void> => gateway.close().then(() => client.close());
  return Object.assign(new HttpClient(await publish(`http://127.0.0.1:${gateway.port}`)), {
    client,
    close,
    [Symbol.asyncDispose]: close,
  });
}

function refusal(status: number, code: string, more: object = {}): object {
  return { status, error: { code: `FLOTILLA_${code}`, outcome: 'not-applied', ...more } };
}

function invalid(status: number, message: string, outcome = 'not-applied'): object {
  return refusal(status, 'INVALID_ARGUMENT', { message: expect.stringContaining(message), outcome });
}

function times<T>(length: number, make: (at: number) => T): T[] {
  return Array.from({ length }, (_, at) => make(at));
}

test('the commands of the guide behave as documented', async () => {
  const shell = makeShellContext(cluster.endpoints);
  for (const step of stepsOf('guide/http.md'))
    await runStep({ ...step, command: step.command.replace('http://127.0.0.1:7400', api.url) }, shell);
});

describe('validation', () => {
  test('a validator accepts the description', async () => {
    expect(await new Validator().validate(structuredClone(description))).toEqual({ valid: true });
  });

  test('a client that is generated from the description compiles and runs', async () => {
    const examples = Object.entries<Json>(description.paths).map(
      ([path, { post }]) => [path, post.requestBody.content['application/json'].example] as const,
    );
    // The example of `renew` has the token of no holder.
    const statuses = examples.map(([path]) => `${path} ${path === '/v1/renew' ? 409 : 200}`);
    const values = ['{"a":{"b":[1]}}', '[1,"b"]', '2', 'true', 'text'];
    const own = JSON.parse(
      JSON.stringify(examples)
        .replaceAll('app/', 'generated/')
        .replace(/"token":17/g, '"token":999999'),
    );
    expect(await runGeneratedClient(api.url, description, own)).toEqual([
      ...statuses,
      ...values,
      'FLOTILLA_INVALID_ARGUMENT',
    ]);
  });

  test('the described minimum of requestTtl is that of the client', async () => {
    const { schema } = description.paths['/v1/settle'].post.requestBody.content['application/json'];
    const requestTtl = schema.properties.requestTtl.anyOf[0].minimum;
    await api.call('settle', { requestId: 'least', requestTtl });
    await expect(db.settle('least', { requestTtl: requestTtl - 1 })).rejects.toThrow('requestTtl');
  });

  test('every generated request that the description forbids gets a 400 that names the field', async () => {
    let count = 0;
    for (const { post } of Object.values<Json>(description.paths)) {
      const { schema, example } = post.requestBody.content['application/json'];
      expect(isDescribedRequest(post.operationId, example)).toBe(true);
      for (const [field, variant] of variantsOf(example, schema)) {
        if (isDescribedRequest(post.operationId, variant)) continue;
        count++;
        expect(await api.send(post.operationId, variant), JSON.stringify(variant)).toMatchObject(
          invalid(400, field, post.operationId === 'settle' ? 'unknown' : 'not-applied'),
        );
      }
    }
    expect(count).toBeGreaterThan(500);
  });

  test.each([
    ['put', 'not JSON', ''],
    ['put', 'expected an object', 'null'],
    ['put', 'appears twice', '{"key":"bad","value":"1","ifVersion":9,"ifVersion":0}'],
    ['put', 'not UTF-8', Buffer.from('{"key":"bad","value":"\xe9"}', 'latin1')],
    ['put', 'lone surrogate', { key: 'bad', value: '\ud800' }],
    ['put', 'not hexadecimal', { key: 'bad', valueHex: '0g' }],
    ['put', 'not a duration', { key: 'bad', value: '', ttl: 'soon' }],
    ['put', 'limit of 1024', { key: 'k'.repeat(1025), value: '' }],
    ['put', 'limit of 1048576', { key: 'bad', value: 'v'.repeat(MIB + 1) }],
    ['increment', 'as a string', '{"key":"bad","by":9007199254740993}'],
    ['increment', '64-bit', { key: 'bad', by: `${2n ** 63n}` }],
    ['atomic', 'limit 10000', { writes: times(10_001, () => 0) }],
    ['atomic', 'needs a "requestId"', { requestTtl: '2h' }],
    ['get-many', 'limit 128', { keys: times(129, String) }],
    ['watch', 'altered', { key: 'bad', cursor: 'w1' }],
    ['put', '1000 levels', `{"key":"bad","value":${'['.repeat(4e6)}${']'.repeat(4e6)}}`],
    ['put', '200000 fields', { key: 'bad', value: times(200_000, () => ({})) }],
    ['delete-prefix', 'every key', { prefix: '' }],
    ['delete-prefix', 'every key', { prefixHex: '' }],
    ['lock', 'no value', { lock: 'bad', ttl: 2000, value: 'v' }],
  ])('%s is refused with "%s"', async (name, message, body) => {
    expect(await api.send(name, body)).toMatchObject(invalid(400, message));
    expect(await db.get('bad')).toBeUndefined();
  });

  test.each([
    [415, { headers: { 'content-type': 'text/plain' } }],
    [415, { headers: { 'content-encoding': 'gzip' } }],
    [403, { headers: { origin: 'https://app.example' } }],
    [401, { headers: { authorization: 'Basic eDp5' } }],
    [400, { headers: { 'idempotency-key': '1' } }],
    [405, { method: 'PUT' }],
    [404, { path: '/v1/put?ifVersion=3' }],
  ])('status %i for %j', async (status, options) => {
    expect(await api.send('put', { key: 'bad', value: '' }, options)).toMatchObject({ status });
    expect(await db.get('bad')).toBeUndefined();
  });

  test.skipIf(throughNginx)('a Host that is not loopback gets 403', async () => {
    expect(await api.send('get', { key: 'k' }, { headers: { host: 'localhost.example' } })).toMatchObject(
      refusal(403, 'PERMISSION_DENIED'),
    );
  });

  test('a listed origin may call the API', async () => {
    await using open = await another({ allowedOrigins: ['https://App.example/'] });
    const headers = { origin: 'https://app.example' };
    for (const [method, status, body] of [
      ['OPTIONS', 204, ''],
      ['POST', 200, { key: 'k' }],
    ] as const) {
      const response = (await open.open('get', body, { method, headers })).resume();
      expect([response.statusCode, response.headers['access-control-allow-origin']]).toEqual([
        status,
        headers.origin,
      ]);
    }
  });

  test.each([{}, { 'transfer-encoding': 'chunked' }])('a body has at most 8 MiB with %j', async (headers) => {
    const body = '{"key":"k"}'.padEnd(httpLimits.bodyBytes);
    expect(await api.send('get', body, { headers })).toMatchObject({ status: 200 });
    expect(await api.send('get', `${body} `, { headers })).toMatchObject(invalid(413, 'limit'));
  });

  test.each([
    ['--http=7400 --prefix=a/', 'only to Redis'],
    ['--allow-origin=https://app.example', 'needs --http'],
    ['--http=7400 --allow-origin=*', 'not an origin'],
    ['--http=0.0.0.0:7400', 'clear text'],
  ])('gateway %s is refused', async (flags, message) => {
    expect(await cluster.run(['gateway', ...flags.split(' ')])).toMatchObject({
      code: 1,
      err: expect.stringContaining(message),
    });
  });
});

describe('keys', () => {
  test('bytes, JSON values and counters are exact', async () => {
    await api.call('put', { keyHex: 'ff00', valueHex: 'c3' });
    await api.call('put', '\ufeff{"key": "j", "value": {"n": 12345678901234567890, "1": "é"}}');
    expect((await api.call('get-many', { keysHex: ['ff00', '6a', '00'] })).records).toMatchObject([
      { keyHex: 'ff00', valueHex: 'c3' },
      { key: 'j', value: '{"n":12345678901234567890,"1":"é"}' },
      null,
    ]);
    const value = `${2n ** 63n - 1n}`;
    expect(await api.call('increment', { key: 'n', by: value })).toMatchObject({ value });
    expect(await api.send('increment', { key: 'n' })).toMatchObject(refusal(409, 'OVERFLOW'));
    expect(await api.send('increment', { key: 'n', by: -1, max: 0 })).toMatchObject(
      refusal(409, 'OUT_OF_RANGE', { current: value }),
    );
  });

  test('large bodies, which another thread parses, are exact and keep their own replies', async () => {
    const padded = (request: object, at: number): string =>
      JSON.stringify(request).padEnd(httpLimits.inlineBodyBytes + 1 + ((at * 37) % 20));
    const writesOf = (at: number): object[] => [
      { type: 'increment', key: `wide/${at}`, by: `${2n ** 60n + BigInt(at)}` },
      { type: 'put', keyHex: `fe0${at}`, value: { at } },
    ];
    const replies = await Promise.all(
      times(10, (at) => api.call('atomic', padded({ results: true, writes: writesOf(at) }, at))),
    );
    expect(replies.map(({ increments }) => increments)).toEqual(
      times(10, (at) => [`${2n ** 60n + BigInt(at)}`]),
    );
    expect((await db.get(Uint8Array.of(0xfe, 7)))?.text()).toBe('{"at":7}');
  });

  test('a failed condition reports the current version', async () => {
    const { version } = await api.call('put', { key: 'c', value: 1, ifAbsent: true });
    for (const condition of [
      { ifAbsent: true },
      { ifVersion: version + 1 },
      { ifValue: 2 },
      { ifValueHex: '' },
    ])
      expect(await api.send('delete', { key: 'c', ...condition })).toMatchObject(
        refusal(409, 'CONFLICT', { key: 'c', actual: version }),
      );
    await api.call('delete', { key: 'c', ifValue: 1 });
    expect(await api.call('get', { key: 'c' })).toEqual({ record: null });
  });

  test('pages end at their limits of records and bytes', async () => {
    await db.putMany(
      times(1002, (at) => [`s/${1000 + at}`, at === 1 ? 'v'.repeat(MIB) : 'v'] as const),
      { ttl: 600_000 },
    );
    const sizes = async (request: object): Promise<number[]> => {
      const { records, next } = await api.call('scan', { prefix: 's/', ...request });
      return [records.length, ...(next === null ? [] : await sizes({ ...request, ...next }))];
    };
    expect(await sizes({})).toEqual([1, 1, 1000]);
    expect(await sizes({ keysOnly: true, reverse: true })).toEqual([1000, 2]);
    const pages = await Promise.all(
      times(50, () => api.call('scan', { from: 's/2', limit: 1, withTtl: true })),
    );
    for (const { records } of pages)
      expect(records).toMatchObject([{ key: 's/2000', ttl: expect.any(Number) }]);
    expect(await api.send('get-many', { keys: times(9, () => 's/1001') })).toMatchObject(
      invalid(400, 'fewer keys'),
    );
  });

  test('a prefix is counted and deleted, without its locks unless it names them', async () => {
    await db.putMany(times(2500, (at) => [`gone/${at}`, 'v'] as const));
    await db.put('gone0', 'v');
    await api.call('lock', { lock: 'l', namespace: 'gone/', ttl: '1m0s' });
    expect(await api.call('count', { prefix: 'gone/' })).toEqual({ count: 2501 });
    expect(await api.call('count', { from: 'gone/10', to: 'gone/11' })).toEqual({ count: 111 });
    expect(await api.call('delete-prefix', { prefix: 'gone/' })).toEqual({ deleted: 2500 });
    expect(await api.call('delete-prefix', { prefix: 'gone/flotilla/lock/' })).toEqual({ deleted: 1 });
    expect(await api.call('count', { prefix: 'gone' })).toEqual({ count: 1 });
  });

  test('the TTL of a key is read, set and removed', async () => {
    const key = 'timed';
    expect(await api.call('ttl', { key })).toEqual({ exists: false, ttl: null });
    expect(await api.call('expire', { key, ttl: '1h' })).toEqual({ exists: false });
    const { version } = await api.call('put', { key, value: 'v' });
    expect(await api.call('expire', { key, ttl: '1h30m0s', ifVersion: version })).toEqual({ exists: true });
    expect(Math.ceil((await api.call('ttl', { key })).ttl / 600_000)).toBe(9);
    expect(await api.send('persist', { key, ifVersion: version })).toMatchObject(refusal(409, 'CONFLICT'));
    expect(await api.call('persist', { key })).toEqual({ exists: true });
    expect(await api.call('ttl', { key })).toEqual({ exists: true, ttl: null });
  });

  test('a transaction that examines too much gets 400', async () => {
    const keys = times(17, (at) => `{huge}/${at}`);
    for (const key of keys) await api.call('put', { key, value: 'v'.repeat(MIB) });
    const writes = keys.map((key) => ({ type: 'delete', key }));
    expect(await api.send('atomic', { writes })).toMatchObject(refusal(400, 'REFUSED'));
    await db.deleteMany(keys);
  });

  test('a failed settle never states the outcome not-applied', async () => {
    await using other = await another({ connect: () => Promise.reject(new UnavailableError('down')) });
    expect(await other.send('settle', { requestId: 'a' })).toMatchObject(
      refusal(503, 'UNAVAILABLE', { outcome: 'unknown' }),
    );
  });

  test('a hundred copies of a request apply once, and a settled ID never applies', async () => {
    await using other = await another();
    const request = { requestId: 'once', results: true, writes: [{ type: 'increment', key: 'once' }] };
    const replies = await Promise.all(times(100, (at) => (at % 2 ? api : other).call('atomic', request)));
    expect(replies.filter(({ repeated }) => !repeated)).toMatchObject([{ increments: ['1'] }]);
    expect(await api.send('atomic', { ...request, writes: [{ type: 'delete', key: 'once' }] })).toMatchObject(
      refusal(422, 'REQUEST_ID_REUSED'),
    );
    expect(await api.call('settle', { requestId: 'late' })).toEqual({ outcome: 'not-applied' });
    expect(await api.send('atomic', { ...request, requestId: 'late' })).toMatchObject(
      refusal(409, 'REQUEST_CANCELLED'),
    );
    expect((await db.get('once'))?.text()).toBe('1');
  });

  test('pipelined requests run in order', async () => {
    const head = (last: boolean): string =>
      `HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 11\r\n${last ? 'Connection: close\r\n' : ''}\r\n`;
    const socket = connectTcp(Number(new URL(api.url).port), '127.0.0.1');
    socket.write(
      times(6, (at) => `POST /v1/${at % 2 ? 'get' : 'increment'} ${head(at === 5)}{"key":"p"}`).join(''),
    );
    expect((await text(socket)).match(/(?<="value":")\d/g)?.join('')).toBe('112233');
  });

  test('without an answer from the store, a write gets 504 and a read 503; waiting bodies are limited', async () => {
    await using other = await another({ timeoutMs: 1000, maxRunningBytes: 3000 });
    const put = (): Promise<Json> => other.send('put', { key: 'u', value: 'v'.repeat(1000) });
    await until('a first write', async () => (await put()).version);
    const { pid } = cluster.store('s1');
    process.kill(pid, 'SIGSTOP');
    const replies = await Promise.all([put(), put(), other.send('get', { key: 'u' })]).finally(() =>
      process.kill(pid, 'SIGCONT'),
    );
    expect(replies.map(({ status, error }) => `${status} ${error.outcome}`).sort()).toEqual([
      '429 not-applied',
      '503 not-applied',
      '504 unknown',
    ]);
  });

  test('a body that exceeds the buffers gets 429', async () => {
    await using other = await another({ maxBufferBytes: 10_000 });
    expect(await other.send('get', '{"key":"k"}'.padEnd(10_001))).toMatchObject(refusal(429, 'OVERLOADED'));
    for (let at = 0; at < 3; at++) await other.call('get', '{"key":"k"}'.padEnd(9000));
  });
});

describe('watches', () => {
  test('a stopping gateway ends its streams, and another resumes them', async () => {
    Object.assign(httpLimits, { heartbeatMs: 50 });
    await using other = await another();
    const request = { key: 'w', previous: true };
    await db.put('w', '1');
    using stream = await other.watch(request);
    const { cursor } = await stream.line();
    expect(await stream.line()).toEqual({ events: [], cursor });
    expect(await other.call('watch', { ...request, cursor, once: true })).toEqual({ events: [], cursor });
    await other.close();
    await expect(stream.events(1)).rejects.toThrow('shutting down');
    const { version } = await db.delete('w');
    expect((await api.call('watch', { ...request, cursor, once: true })).events).toEqual([
      { type: 'delete', key: 'w', previous: '1', version },
    ]);
  });

  test('readers that stop delay no other and lose no event, even if their watches are suspended', async () => {
    Object.assign(httpLimits, { stalledWatches: 1 });
    await using other = await another();
    const started = vi.spyOn(other.client, 'polledWatch');
    using first = await other.watch({ key: 'large' });
    using second = await other.watch({ key: 'large' });
    using reading = await other.watch({ key: 'large' });
    const versions: number[] = [];
    while (!started.mock.calls.slice(0, 2).some(([{ signal }]) => signal?.aborted)) {
      const { version } = await db.put('large', 'v'.repeat(MIB / 4));
      expect(await reading.events(1)).toMatchObject([{ version }]);
      expect(versions.push(version)).toBeLessThan(500);
    }
    versions.push((await db.delete('large')).version);
    for (const stream of [first, second])
      expect((await stream.events(versions.length)).map(({ version }) => version)).toEqual(versions);
  });

  test('many watchers of large values fit into buffers for a few copies', async () => {
    Object.assign(httpLimits, { heartbeatMs: 20 });
    await using other = await another({ maxBufferBytes: 32 * MIB });
    const [key, value, bytes] = ['shared', '"}],"cursor":é'.repeat(40_000), Buffer.alloc(MIB / 4, 0xff)];
    using streams = new DisposableStack();
    const watchers = await Promise.all(
      Array.from({ length: 40 }, async () => streams.use(await other.watch({ key, previous: true }))),
    );
    const expectAll = async (event: object): Promise<void> => {
      for (const events of await Promise.all(watchers.map((watcher) => watcher.events(1))))
        expect(events).toEqual([{ key, ...event }]);
    };
    await expectAll({ type: 'put', value: 'small', ...(await db.put(key, 'small')) });
    await expectAll({ type: 'put', value, previous: 'small', ...(await db.put(key, value)) });
    const valueHex = bytes.toString('hex');
    await expectAll({ type: 'put', valueHex, previous: value, ...(await db.put(key, bytes)) });
    await expectAll({ type: 'delete', previousHex: valueHex, version: (await db.delete(key)).version });
  });

  test('streams that stop in the middle of a large value complete their lines', async () => {
    await using other = await another({ maxBufferBytes: 32 * MIB, timeoutMs: 60_000 });
    const key = 'interrupted';
    using streams = new DisposableStack();
    const watchers = await Promise.all(
      Array.from({ length: 12 }, async () => streams.use(await other.watch({ key }))),
    );
    await db.put(key, 'small');
    await Promise.all(watchers.map((watcher) => watcher.events(1)));
    const acquire = vi.spyOn(SharedField, 'acquire');
    onTestFinished(() => acquire.mockRestore());
    // Its JSON has 6 MiB, which exceeds the buffers of a connection.
    const value = '\0'.repeat(MIB);
    await db.put(key, value);
    await until('the start of the value', () => acquire.mock.calls.length === watchers.length);
    const closed = other.close();
    await Promise.all(
      watchers.map(async (watcher) => {
        expect((await watcher.events(1))[0].value === value).toBe(true);
        await expect(watcher.events(1)).rejects.toThrow('shutting down');
      }),
    );
    await closed;
  });

  test('a stream ends when the cluster no longer confirms it', async () => {
    Object.assign(httpLimits, { heartbeatMs: 50, unconfirmedMs: 300 });
    await using other = await another();
    using stream = await other.watch({ key: 'w' });
    const { pid } = cluster.store('s1');
    process.kill(pid, 'SIGSTOP');
    await expect(stream.events(1).finally(() => process.kill(pid, 'SIGCONT'))).rejects.toThrow(
      'no longer receives',
    );
  });

  test('a reader may retry while its gateway still expects a cluster that was replaced', async () => {
    await using other = await another({ connect: () => Promise.reject(new ClusterMismatchError('refused')) });
    expect(await other.send('watch', { key: 'w' })).toMatchObject(
      refusal(502, 'CLUSTER_MISMATCH', { retry: 'backoff', message: expect.stringContaining('restart') }),
    );
  });

  test('streams are limited, and a disconnection frees a place', async () => {
    Object.assign(httpLimits, { streamsPerToken: 1 });
    await using other = await another();
    const poll = (): Promise<Json> => other.send('watch', { key: 'w', once: true });
    {
      using _stream = await other.watch({ key: 'w' });
      expect(await poll()).toMatchObject(refusal(429, 'OVERLOADED'));
    }
    await until('a free place', async () => (await poll()).cursor);
  });
});

describe('locks', () => {
  const ttl = 30_000;

  test('native and HTTP holders exclude each other, with increasing tokens', async () => {
    const name = { lock: 'shared', namespace: 'ns/' };
    const tokens: number[] = [];
    const work = async (token: number): Promise<void> => {
      tokens.push(token);
      await db.put('held', `${Number((await db.get('held'))?.text() ?? 0) + 1}`);
    };
    const native = async (): Promise<void> => {
      await using lease = await db.namespace('ns/').lock('shared', { ttl });
      await work(lease.token);
    };
    const remote = async (): Promise<void> => {
      const { token, check } = await api.call('lock', { ...name, ttl, wait: '1m' });
      await work(token);
      await api.call('atomic', { checks: [check] });
      await api.call('unlock', { ...name, token });
    };
    await Promise.all(times(100, (at) => pause(at).then(at % 2 ? native : remote)));
    expect((await db.get('held'))?.text()).toBe('100');
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  });

  test('a lock that its caller does not renew expires, and its token then has no effect', async () => {
    const { token, check } = await api.call('lock', { lock: 'brief', ttl: 2000 });
    await using lease = await db.lock('brief', { ttl });
    for (const wait of [0, 1, 300])
      expect(await api.send('lock', { lock: 'brief', ttl, wait })).toMatchObject(refusal(409, 'LOCKED'));
    expect(await api.send('renew', { lock: 'brief', token, ttl })).toMatchObject(refusal(409, 'LEASE_LOST'));
    expect(await api.send('atomic', { checks: [check] })).toMatchObject(refusal(409, 'CONFLICT'));
    expect(await api.call('unlock', { lock: 'brief', token })).toEqual({ released: false });
    await db.atomic({ checks: [lease.check], writes: [] });
  });

  test('a free lock is granted however short the wait', async () => {
    expect(await api.send('lock', { lock: 'free', ttl, wait: 1 })).toMatchObject({ status: 200 });
  });

  test('a leadership outlasts its gateway, and no renewal shortens it', async () => {
    await using other = await another();
    const { token } = await other.call('lock', { election: 'e', value: 'me', ttl });
    await other.close();
    for (const each of ['1h', '2s']) await api.call('renew', { election: 'e', token, ttl: each });
    expect(await db.ttl('flotilla/election/e')).toBeGreaterThan(3_000_000);
    expect(await api.call('leader', { election: 'e' })).toEqual({ leader: { value: 'me', token } });
  });

  test('a disconnected waiter leaves the queue, and the validity after a wait keeps its margin', async () => {
    const lease = await db.lock('queue', { ttl });
    const request = { lock: 'queue', ttl, wait: '10s' };
    await expect(api.send('lock', request, { signal: AbortSignal.timeout(100) })).rejects.toThrow('aborted');
    const sentAtMs = Date.now();
    const granted = api.call('lock', request);
    await pause(500);
    await lease.release();
    const { validForMs } = await granted;
    expect(validForMs).toBeGreaterThanOrEqual(0.8 * ttl);
    const marginMs = Number((await db.expiry('flotilla/lock/queue'))?.at) - (sentAtMs + validForMs);
    expect(marginMs).toBeGreaterThan(0.2 * ttl - 50);
  });
});

for (const [language, isInstalled, build] of [
  ['Python', hasPython, async () => python],
  ['Go', hasGo, buildGo],
] as const) {
  describe.skipIf(!isInstalled)(`the examples in ${language}`, () => {
    let run: Example;
    beforeAll(async () => {
      run = await build();
    });

    test('the watcher resumes at another gateway', async () => {
      await using other = await another();
      const key = `${language}/config/a`;
      await db.put(key, '0');
      const watcher = run([other.url, api.url], 'watch', `${language}/config/`);
      await watcher.line(/^loaded/);
      await db.put(key, '1');
      await watcher.line(/^put/);
      await other.close();
      await db.delete(key);
      await watcher.line(/^delete/);
      await watcher.stop();
      expect(watcher.out).toEqual(['loaded 1', `put ${key} 1`, `delete ${key}`]);
    });

    test('the leader cannot write once it is deposed', async () => {
      const leader = run([api.url], 'leader', language, 'first');
      await leader.line(/^wrote/);
      expect((await db.get(`${language}/owner`))?.text()).toBe('first');
      await pause(200);
      await db.delete(`flotilla/election/${language}`);
      await db.put(`${language}/owner`, 'second');
      expect([(await leader.exit).code, leader.out.at(-1)]).toEqual([0, 'deposed']);
      expect((await db.get(`${language}/owner`))?.text()).toBe('second');
    });

    test('a transfer applies once although its reply is lost or replaced', async () => {
      const errorBodies = [undefined, '{"message":"timed out"}', '{"error":"Bad Gateway"}'];
      let requests = 0;
      await using proxy = await startProxy(
        () => api.url,
        () => ({
          fault: requests++ === 0 ? 'drop-reply' : undefined,
          delayMs: 0,
          errorBody: errorBodies.shift(),
        }),
      );
      const accounts = [`${language}/from`, `${language}/to`] as const;
      await db.put(accounts[0], '10');
      for (const [id, amount, code, out] of [
        [1, 3, 0, ['applied']],
        [2, 8, 0, ['not-applied']],
        [1, 4, 1, []],
      ]) {
        const transfer = run([proxy.url], 'transfer', `${language}/${id}`, ...accounts, `${amount}`);
        expect([(await transfer.exit).code, transfer.out]).toEqual([code, out]);
      }
      expect((await db.getMany(accounts)).map((record) => record?.text())).toEqual(['7', '3']);
    });
  });
}

test('a scan and a watch cursor continue after key ranges have split', async () => {
  const ranges = await Cluster.start({ stores: 1, args: ['--layout=range'] });
  await using client = await connect({ endpoints: ranges.endpoints });
  await using http = await another({ connect: async () => client });
  const watch = { key: 'r/c', once: true };
  const { cursor } = await http.call('watch', watch);
  await client.putMany({ 'r/a': '', 'r/b': '', 'r/c': '' });
  const { next } = await http.call('scan', { prefix: 'r/', limit: 1 });
  for (const key of ['r/b', 'r/c']) await client.admin.splitAt(key);
  const { records } = await http.call('scan', { prefix: 'r/', ...next });
  expect(records).toMatchObject([{ key: 'r/b' }, { key: 'r/c' }]);
  expect(await http.call('watch', { ...watch, cursor })).toMatchObject({ events: [{ key: 'r/c' }] });
  await ranges.stop();
});

test('an expired cursor gets 410', async () => {
  const request = { key: 'expiring', once: true };
  const { cursor } = await api.call('watch', request);
  await db.admin.policy({ watchRetentionBytes: 4096 });
  const reply = await until('the cursor to expire', async () => {
    await db.put('expiring', 'v'.repeat(4096));
    const next = await api.send('watch', { ...request, cursor });
    return next.error && next;
  });
  expect(reply).toMatchObject(refusal(410, 'CURSOR_EXPIRED'));
});

test('dev shares no credential of its own, and stops with a stream open', async () => {
  const token = 'the-token-of-the-user-root';
  await db.admin.auth.addUser('root', { roles: ['admin'], tokens: [token] });
  await using admin = await connect({ endpoints: cluster.endpoints, token });
  await admin.admin.auth.enable();
  expect(await api.send('get', { key: 'k' })).toMatchObject(refusal(401, 'UNAUTHENTICATED'));
  using _stream = await new HttpClient(api.url, { headers: { authorization: `Bearer ${token}` } }).watch({
    key: 'k',
  });
  await cluster.stop();
});
