// @module-tag release
import { once } from 'node:events';
import type { Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { createKeyv } from '@keyv/redis';
import { RedisStore as SessionStore } from 'connect-redis';
import { rateLimit } from 'express-rate-limit';
import { Redis } from 'ioredis';
import { RedisStore as RateStore, type RedisReply } from 'rate-limit-redis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { HOST, hasRedis, outputOf, PYTHON, startGateway } from '../../support/process/redis.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// These packages have no type declarations.
const require = createRequire(import.meta.url);
const express = require('express');
const session = require('express-session');
const Redlock = require('redlock');

const CALLERS = 100;
const together = <T>(length: number, call: (at: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));
let cluster: Cluster;
let ports: number[];
/** Callers alternate between two gateways. */
const urlOf = (caller: number): string => `redis://${HOST}:${ports[caller % 2]}`;

beforeAll(async () => {
  cluster = await Cluster.start({ args: ['--groups', '2', '--shards', '4'] });
  const gateways = await together(2, () =>
    startGateway(cluster.endpoints, '--timeout=60s', '--script-timeout=30s'),
  );
  ports = gateways.map(({ port }) => port);
});
afterAll(async () => {
  await endAll();
  removeDirectories();
});

function ioredis(caller: number): Redis {
  const client = new Redis(urlOf(caller), { retryStrategy: () => null });
  onTestFinished(() => client.disconnect());
  return client;
}

async function nodeRedis(url: string) {
  const client = await createClient({ url }).connect();
  onTestFinished(() => client.destroy());
  return client;
}

/** Serves an Express application with these handlers, and returns its URL. */
async function serve(...handlers: unknown[]): Promise<string> {
  const server: Server = express()
    .use(...handlers)
    .listen(0, HOST);
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://${HOST}:${(server.address() as AddressInfo).port}`;
}

interface Response {
  json(body: unknown): void;
}

test('rate-limiter-flexible admits exactly its limit of a hundred callers on one key', async () => {
  const limiters = Array.from(
    { length: CALLERS },
    (_, at) => new RateLimiterRedis({ storeClient: ioredis(at), points: 250, duration: 3600 }),
  );
  const consumed: number[] = [];
  let admitted = 0;
  await Promise.all(
    limiters.map(async (limiter) => {
      for (let turn = 0; turn < 3; turn++) {
        const [result] = await Promise.allSettled([limiter.consume('user')]);
        if (result.status === 'fulfilled') admitted++;
        consumed.push((result.status === 'fulfilled' ? result.value : result.reason).consumedPoints);
      }
    }),
  );
  expect(admitted).toBe(250);
  expect(consumed.sort((a, b) => a - b)).toEqual(Array.from({ length: 3 * CALLERS }, (_, at) => at + 1));
  const [limiter] = limiters as [RateLimiterRedis];
  expect((await limiter.get('user'))?.msBeforeNext).toBeGreaterThan(3_000_000);
  expect((await limiter.reward('user', 100)).consumedPoints).toBe(200);
  expect(await limiter.delete('user')).toBe(true);
  await limiter.block('user', 60);
  await expect(limiter.consume('user')).rejects.toMatchObject({ remainingPoints: 0 });
});

test('rate-limit-redis limits requests, also after its scripts were flushed', async () => {
  const client = await nodeRedis(urlOf(0));
  const store = new RateStore({ sendCommand: (...words: string[]) => client.sendCommand<RedisReply>(words) });
  const url = await serve(
    rateLimit({ windowMs: 3_600_000, limit: 5, store, keyGenerator: () => 'user' }),
    (_: unknown, response: Response) => response.json({}),
  );
  const statuses = await together(8, async () => (await fetch(url)).status);
  expect(statuses.sort((a, b) => a - b)).toEqual([200, 200, 200, 200, 200, 429, 429, 429]);
  expect((await store.get('user'))?.totalHits).toBe(8);
  await client.scriptFlush();
  await store.resetKey('user');
  expect((await fetch(url)).headers.get('x-ratelimit-remaining')).toBe('4');
});

test('connect-redis keeps sessions in database 1', async () => {
  const client = await nodeRedis(`${urlOf(0)}/1`);
  const store = new SessionStore({ client });
  const url = await serve(
    session({ store, secret: 'test', resave: false, saveUninitialized: false }),
    (request: { session: { views?: number } }, response: Response) => {
      request.session.views = (request.session.views ?? 0) + 1;
      response.json(request.session.views);
    },
  );
  const first = await fetch(url);
  expect(await first.json()).toBe(1);
  const headers = { cookie: first.headers.get('set-cookie') ?? '' };
  expect(await (await fetch(url, { headers })).json()).toBe(2);
  expect(await store.all()).toMatchObject([{ views: 2 }]);
  expect(await client.ttl(`sess:${await store.ids()}`)).toBeGreaterThan(80_000);
  expect(await ioredis(0).keys('*sess:*')).toEqual([]);
  await store.clear();
  expect(await (await fetch(url, { headers })).json()).toBe(1);
});

test('Keyv stores, lists, expires and clears values', async () => {
  const keyv = createKeyv(`${urlOf(0)}/2`, { namespace: 'cache' });
  keyv.on('error', expect.unreachable);
  onTestFinished(() => keyv.disconnect());
  await keyv.set('a', { list: [1] });
  await keyv.setMany([
    { key: 'b', value: 2, ttl: 3_600_000 },
    { key: 'brief', value: 3, ttl: 50 },
  ]);
  const stored = await nodeRedis(`${urlOf(1)}/2`);
  await until('the expiry', async () => (await stored.dbSize()) === 2 || undefined);
  expect(await keyv.getMany(['a', 'b', 'brief'])).toEqual([{ list: [1] }, 2, undefined]);
  expect(await Array.fromAsync(keyv.iterator())).toEqual([
    ['a', { list: [1] }],
    ['b', 2],
  ]);
  expect(await keyv.delete('a')).toBe(true);
  expect(await keyv.hasMany(['a', 'b'])).toEqual([false, true]);
  await keyv.clear();
  expect(await stored.dbSize()).toBe(0);
});

test.skipIf(!hasRedis)(
  'the locks of redis-py and redlock have one holder at a time through a kill -9',
  async () => {
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    const lockInNode = async (caller: number): Promise<number> => {
      const client = ioredis(caller);
      const redlock = new Redlock([client], { retryCount: -1, retryDelay: 10, retryJitter: 10 });
      redlock.on('clientError', expect.unreachable);
      let count = 0;
      for (; (await client.exists('stop')) === 0; count++) {
        const lock = await redlock.lock(['{python-lock}node', 'node-lock'], 600_000);
        const value = Number(await client.get('node'));
        await lock.extend(600_000);
        await client.set('node', value + 1);
        await lock.unlock();
      }
      return count;
    };
    const lockInPython = async (caller: number): Promise<number> =>
      Number(
        await outputOf(new Running([join(import.meta.dirname, 'lock.py'), urlOf(caller)], { file: PYTHON })),
      );
    const read = async (): Promise<number[]> =>
      (await db.getMany(['node', 'python'])).map((record) => Number(record?.text() ?? 0));
    const progress = async (): Promise<void> => {
      const before = await read();
      const hasGrown = (count: number, at: number): boolean => count > (before[at] as number) + 5;
      await until('both locks to be used', async () => (await read()).every(hasGrown) || undefined, 120_000);
    };
    const disturb = async (): Promise<void> => {
      await progress();
      const leader = await until(
        'a leader',
        async () => (await db.admin.where('python-lock')).leader || undefined,
      );
      process.kill(cluster.store(leader).pid, 'SIGKILL');
      await progress();
      await db.put('stop', '');
    };
    const [node, python] = await Promise.all([together(2, lockInNode), together(2, lockInPython), disturb()]);
    expect(await read()).toEqual([node, python].map((counts) => counts.reduce((sum, count) => sum + count)));
    expect(await db.getMany(['{python-lock}node', 'python-lock'])).toEqual([undefined, undefined]);
  },
);
