import { readFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { HttpClient, startHttpGateway } from '../../support/process/http.ts';
import { call } from '../../support/process/in-process.ts';
import { outputOf } from '../../support/process/redis.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, testedBinary } from '../../support/process/running.ts';
import { pause, until } from '../../support/process/waits.ts';
import { buildGo, type Example, pythonWith } from './examples.ts';
import { startNginx } from './nginx.ts';

const RESTARTS = 6;
const BALANCE = 1_000_000;

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('a rolling restart behind nginx and TLS fails no request, loses no event and applies each request ID once', async ({
  annotate,
}) => {
  const certificates = temporaryDirectory();
  const file = (name: string): string => join(certificates, name);
  for (const line of ['ca --cluster c1', 'client gateway --hosts flotilla-gateway,127.0.0.1'])
    expect(await call(['cert', ...line.split(' '), '--dir', certificates])).toMatchObject({ code: 0 });
  const cluster = await Cluster.start({ stores: 1, args: ['--shards=8'] });
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  const flags = ['--listen-cert', file('gateway.crt'), '--listen-key', file('gateway.key'), '--timeout=30s'];
  const gateways = [
    await startHttpGateway(cluster.endpoints, testedBinary, ...flags),
    await startHttpGateway(cluster.endpoints, testedBinary, ...flags),
  ];
  await using nginx = await startNginx(
    gateways.map(({ url }) => url),
    { certificates },
  );
  const trust = { SSL_CERT_FILE: file('ca.crt') };
  const examples = [pythonWith(trust), await buildGo(trust)];
  const api = new HttpClient(nginx.url, {
    agent: new Agent({ keepAlive: true, ca: readFileSync(file('ca.crt')) }),
  });
  await db.put('from', `${BALANCE}`);
  const watchers = examples.map((run) => run([nginx.url], 'watch', 'config/'));
  for (const watcher of watchers) await watcher.line(/^loaded 0/);

  const expected = ['loaded 0'];
  const done = { ids: 0, transfers: 0, increments: 0 };
  // The two languages send the same ID at once.
  async function transfer(): Promise<void> {
    const id = `t${done.ids++}`;
    const send = (run: Example): Promise<string> =>
      outputOf(run([nginx.url], 'transfer', id, 'from', 'to', '1'));
    expect(await Promise.all(examples.map(send))).toEqual(['applied', 'applied']);
    done.transfers++;
  }
  // These have no ID, and are not retried. The examples ignore an old version of a key that they have, hence the delete.
  async function write(): Promise<void> {
    const key = `config/${expected.length}`;
    expected.push(`put ${key} v`, `delete ${key}`);
    await api.call('put', { key, value: 'v' });
    await api.call('increment', { key: 'increments' });
    done.increments++;
    await api.call('scan', { prefix: 'config/' });
    await api.call('delete', { key });
    await pause(20);
  }
  async function restarts(): Promise<void> {
    for (let at = 0; at < RESTARTS; at++) {
      const target = done.transfers + 3;
      await until('further transfers', () => done.transfers >= target || undefined, 120_000);
      await gateways[at % 2]?.server.stop();
      await gateways[at % 2]?.server.start();
    }
  }
  let isOver = false;
  const loops = [transfer, write, write, write, write].map(async (step) => {
    while (!isOver) await step();
  });
  await Promise.all([
    ...loops,
    restarts().finally(() => {
      isOver = true;
    }),
  ]);

  for (const watcher of watchers) {
    await until('all events', () => watcher.out.length >= expected.length || undefined, 60_000);
    await watcher.stop();
    expect(watcher.out.toSorted()).toEqual(expected.toSorted());
    expect(watcher.err.join()).toContain('shutting down');
  }
  const counters = (await db.getMany(['from', 'to', 'increments'])).map((record) => record?.json());
  expect(counters).toEqual([BALANCE - done.transfers, done.transfers, done.increments]);
  // The examples would hide a failure by retrying. A watch that reaches a stopping gateway is told to resume elsewhere.
  const requests = nginx.requests();
  expect(requests.filter((line) => !line.endsWith(' 200') && line !== '/v1/watch 503')).toEqual([]);
  await annotate(JSON.stringify({ ...done, requests: requests.length, events: expected.length - 1 }));
}, 900_000);

test('a lock wait outlasts the 60 s after which nginx would give up by default', async () => {
  const cluster = await Cluster.start({ stores: 1, args: ['--shards=4'] });
  await using nginx = await startNginx([String((await cluster.dev.event('ready')).http)]);
  const api = new HttpClient(nginx.url);
  const { token } = await api.call('lock', { lock: 'slow', ttl: '1m5s' });
  expect((await api.call('lock', { lock: 'slow', ttl: '10s', wait: '5m0s' })).token).toBeGreaterThan(token);
});
