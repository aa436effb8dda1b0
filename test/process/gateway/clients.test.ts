// @module-tag release
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import {
  HOST,
  hasRedis,
  outputOf,
  PYTHON,
  type RespServer,
  redisTool,
  startGateway,
} from '../../support/process/redis.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';
import { encode } from './resp-client.ts';

let cluster: Cluster;
let gateway: RespServer;

beforeAll(async () => {
  cluster = await Cluster.start({ args: ['--groups', '2', '--shards', '12'] });
  gateway = await startGateway(cluster.endpoints, '--timeout=60s');
});
afterAll(async () => {
  await endAll();
  removeDirectories();
});

test.skipIf(!hasRedis)('the modes of redis-cli and the string tests of redis-benchmark work', async () => {
  const cli = (line: string, input?: string) =>
    outputOf(redisTool('redis-cli', gateway.port, line.split(' '), input));
  const keys = Array.from({ length: 300 }, (_, at) => `piped:${100 + at}`);
  expect(await cli('--pipe', keys.map((key) => encode(`SET ${key} x`)).join(''))).toContain(
    'errors: 0, replies: 300',
  );
  expect(await cli('--scan --pattern piped:*')).toBe(keys.join('\n'));
  expect(await cli('--bigkeys')).toContain('300 strings with 300 bytes');
  expect(await cli('-3', 'multi\nset a 1\nincr a\nexec\n')).toBe('OK\nQUEUED\nQUEUED\nOK\n2');
  expect(await cli('hset h f v')).toMatch(/^ERR unknown command 'hset': .* no data types but strings/);
  const args = '-t ping,set,get,incr,mset -n 96 -c 3 -P 16 -r 10000 --csv'.split(' ');
  expect((await outputOf(redisTool('redis-benchmark', gateway.port, args))).split('\n')).toHaveLength(7);
});

test.skipIf(!hasRedis)(
  'five clients see no error and lose no write during a join and a kill -9',
  async () => {
    const { port } = gateway;
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    const io = new Redis({ host: HOST, port, retryStrategy: () => null });
    const node = await createClient({
      RESP: 3,
      socket: { host: HOST, port, reconnectStrategy: false },
    }).connect();
    onTestFinished(() => {
      io.disconnect();
      node.destroy();
    });
    let isStopping = false;
    const repeat = async (step: (count: number) => Promise<unknown>): Promise<number> => {
      let count = 0;
      while (!isStopping) await step(++count);
      return count;
    };
    const counters = ['ioredis', 'node-redis', 'python', 'cli', 'benchmark'];
    const counts = Promise.all([
      repeat(async (count) =>
        expect((await io.multi().incr('ioredis').incr('total').exec())?.[0]).toEqual([null, count]),
      ),
      repeat(async (count) => {
        expect((await node.multi().incr('node-redis').incr('total').exec())[0]).toBe(count);
        const [total, ...parts] = (await node.mGet(['total', ...counters.slice(0, 3)])).map(Number);
        expect(parts.reduce((sum, part) => sum + part)).toBe(total);
      }),
      outputOf(
        new Running([join(import.meta.dirname, 'client.py'), HOST, String(port)], { file: PYTHON }),
      ).then(Number),
      repeat(() => outputOf(redisTool('redis-cli', port, '-e -r 10 incr cli'.split(' ')))).then(
        (runs) => 10 * runs,
      ),
      repeat(() =>
        outputOf(redisTool('redis-benchmark', port, '-q -c 1 -P 16 -n 320 incr benchmark'.split(' '))),
      ).then((runs) => 320 * runs),
    ]);
    const read = async (): Promise<number[]> =>
      (await db.getMany(counters)).map((record) => Number(record?.text() ?? 0));
    const progress = async (): Promise<void> => {
      const before = await read();
      await until(
        'every client to write',
        async () => (await read()).every((count, at) => count > (before[at] as number) + 2) || undefined,
        120_000,
      );
    };
    const disturb = async (): Promise<void> => {
      await progress();
      await cluster.json(['join', '3', '--stores', 's1,s2,s3', '--wait']);
      await progress();
      const leader = await until('a leader', async () => (await db.admin.where('total')).leader || undefined);
      process.kill(cluster.store(leader).pid, 'SIGKILL');
      await progress();
      isStopping = true;
      await db.put('stop', '');
    };
    const [acknowledged] = await Promise.all([counts, disturb()]);
    expect(await read()).toEqual(acknowledged);
    expect((await io.scanStream({ match: '*redis', count: 100 }).toArray()).flat()).toEqual(
      counters.slice(0, 2),
    );
    const scanned: string[] = [];
    for await (const keys of node.scanIterator({ MATCH: '*redis', COUNT: 100 })) scanned.push(...keys);
    expect(scanned).toEqual(counters.slice(0, 2));
  },
);

test('SIGTERM ends the gateway with status 0', async () => {
  expect(await gateway.process.stop()).toEqual({ code: 0, signal: undefined });
  expect(gateway.process.err).toEqual([]);
});
