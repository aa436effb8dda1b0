import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { connect } from '@flotilla/client';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { call } from '../../support/process/in-process.ts';
import { startGateway } from '../../support/process/redis.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';

// Two stores that were each started alone. They have the same port, so that one DNS name can lead to both.

const HOSTS = ['127.0.0.1', '127.0.0.2'];
let port: number;
let endpoints: string[];
let clusterIds: string[];

const run = (line: string, at: readonly unknown[] = endpoints) =>
  call([...line.split(' '), `--endpoints=${at.join(',')}`, '--timeout=60s']);

beforeAll(async () => {
  port = await freePorts(3);
  endpoints = HOSTS.map((host) => `${host}:${port}`);
  clusterIds = await Promise.all(
    endpoints.map(async (address) => {
      const args = ['--id=s1', '--bootstrap=s1', '--shards=1', `--data=${temporaryDirectory()}`];
      await new Running(['store', ...args, `--listen=${address}`]).line(/ is ready/);
      await using db = await connect({ endpoints: address, timeout: 60_000 });
      await db.admin.join({ 1: ['s1'] });
      await db.put('cluster', db.clusterId);
      return db.clusterId;
    }),
  );
});
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  await endAll();
  removeDirectories();
});

test.each(['status', 'doctor'])('%s fails, and names the stores of each cluster', async (command) => {
  const { code, out } = await run(command);
  expect(code).toBe(2);
  expect(out).toMatch(/^Degraded: the endpoints belong to 2 different clusters/);
  for (const at of [0, 1]) expect(out).toContain(`${clusterIds[at]} has s1 at ${endpoints[at]}`);
  expect(await run(`${command} --json --cluster-id=${clusterIds[1]}`)).toMatchObject({
    code: 2,
    out: expect.stringContaining('"code":"several-clusters"'),
  });
});

test('a closed port and a silent one are no problem', async () => {
  await using _silent = createServer((socket) => socket.resume().on('error', () => {})).listen(
    port + 1,
    HOSTS[0],
  );
  const { out, err } = await run('status', [endpoints[0], `127.0.0.1:${port + 1}`, `127.0.0.1:${port + 2}`]);
  expect(out).not.toContain('different clusters');
  expect(out).toContain(`cluster ${clusterIds[0]}`);
  expect(err).toBe(`could not check the cluster of 127.0.0.1:${port + 1}: no response`);
});

test('behind one name, doctor finds both clusters, and a pinned client finds its own', async () => {
  const found = HOSTS.map((address) => ({ address, family: 4 }));
  const lookup = (_host: string, _options: object, done: (error: null, all: typeof found) => void) =>
    setImmediate(done, null, found);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  vi.spyOn(dns.promises, 'lookup').mockResolvedValue(found as never);
  const name = [`stores.test:${port}`];
  const warned = once(process, 'warning');
  for (const id of clusterIds) expect((await run(`get cluster --cluster-id=${id}`, name)).out).toBe(id);
  expect(await warned).toMatchObject([{ code: 'FLOTILLA_CLUSTER_MISMATCH' }]);
  const { out } = await run('doctor', name);
  for (const address of endpoints) expect(out).toContain(`s1 at ${address}`);
});

test('a command, an archiver and a gateway refuse to start with the ID of no cluster', async () => {
  for (const line of ['status', `backup follow ${temporaryDirectory()}`]) {
    expect(await run(`${line} --cluster-id=none --json`)).toMatchObject({
      code: 1,
      err: expect.stringContaining('FLOTILLA_CLUSTER_MISMATCH'),
    });
  }
  await expect(startGateway(endpoints, '--cluster-id=none')).rejects.toThrow('belongs to cluster');
});
