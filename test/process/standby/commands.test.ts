import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { type Environment, endAll, Running } from '../../support/process/running.ts';
import { health } from '../../support/process/waits.ts';
import { RespClient } from '../gateway/resp-client.ts';

// What operators and clients see of one primary and its standby. The tests run in order.

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const certs = temporaryDirectory();
const dest = join(temporaryDirectory(), 'backups');
let primary: Cluster;
let standby: Cluster;
let archiver: Running;
let follower: Running;

async function startCluster(): Promise<Cluster> {
  const cluster = await Cluster.bootstrap({ stores: 1, shards: 2 });
  await cluster.json(['join', '1', '--stores', 's1', '--wait']);
  return cluster;
}

function start({ endpoints }: Cluster, line: string, env: Environment = {}): Running {
  return new Running([...line.split(' '), '--json', '--endpoints', endpoints.join()], { env });
}

const refusal = (text: string | RegExp) => ({ code: 1, err: expect.stringMatching(text) });

async function expectMetrics({ endpoints }: Cluster, present: RegExp, absent: RegExp): Promise<void> {
  await vi.waitFor(async () => {
    const page = await (await fetch(`http://${endpoints[0]}/metrics`)).text();
    expect(page).toMatch(present);
    expect(page).not.toMatch(absent);
  }, 30_000);
}

async function expectClientsTold(cluster: Cluster, word: string): Promise<void> {
  const port = await freePorts(2);
  const gateway = start(
    cluster,
    `gateway --listen 127.0.0.1:${port} --http 127.0.0.1:${port + 1} --timeout 3s`,
  );
  await gateway.event('ready');
  using reader = new RespClient(port);
  using writer = new RespClient(port);
  const overHttp = async (route: string, body: object): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port + 1}/v1/${route}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    expect(response.status).toBe(503);
    return response.text();
  };
  const errors = await Promise.all([
    ...['get key', 'put key 2', 'scan k', 'watch key'].map(
      async (line) => (await cluster.run([...line.split(' '), '--timeout=3s'])).err,
    ),
    reader.call('GET key'),
    writer.call('SET key 2'),
    overHttp('get', { key: 'key' }),
    overHttp('put', { key: 'key', value: '2' }),
  ]);
  expect(errors).toEqual(errors.map(() => expect.stringContaining(word)));
  await gateway.stop();
}

beforeAll(async () => {
  [primary, standby] = await Promise.all([startCluster(), startCluster()]);
  await primary.json(['put', 'key', '1']);
  for (const name of ['own', 'other']) await primary.json(['cert', 'backup-key', '--dir', join(certs, name)]);
  archiver = start(
    primary,
    `backup follow ${dest} --every 500ms --heartbeat 1s --sign-key ${certs}/own/backup-signing.key`,
  );
  await archiver.event('point');
});
afterAll(async () => {
  await endAll();
  removeDirectories();
});

test.each([
  ['standby', `swap ${dest}`, 'unknown action'],
  ['standby', `follow ${dest}-mistyped`, 'check the location'],
  ['standby', `follow ${dest} --timeline none`, 'there is no timeline'],
  ['standby', `follow ${dest} --verify-key ${certs}/other/backup-signing.pub`, 'signed by another key'],
  ['standby', `promote ${dest} --accept-loss`, 'not a standby'],
  ['standby', `demote ${dest}`, 'archiver'],
  ['standby', `demote ${dest}`, 'standby demote --force --cluster-id'],
  ['primary', `follow ${dest}`, 'empty'],
  ['standby', `resync ${dest}`, 'neither a standby nor demoted'],
  ['standby', `follow ${dest} --resync --accept-loss`, 'is an option of standby resync'],
  ['primary', `resync ${dest} --accept-loss`, 'neither a standby nor demoted'],
  ['primary', `demote ${dest} --plan`, '--plan is an option of standby promote'],
  ['primary', 'demote', "missing required argument 'dest'"],
  ['primary', 'demote --force --cluster-id 0123456789abcdef0123456789abcdef', 'cluster'],
  ['primary', `promote ${dest} --force`, '--force needs --take-over'],
  ['primary', `demote ${dest}-mistyped`, 'destination'],
])('mistake %# leaves the %s open', async (name, line, text) => {
  const cluster = name === 'primary' ? primary : standby;
  expect(await cluster.run(['standby', ...line.split(' ')])).toMatchObject(refusal(text));
  expect(await cluster.run(['count', ''])).toMatchObject({ code: 0 });
});

test('a following standby is healthy, needs no backup, and tells its clients what it is', async () => {
  const address = `127.0.0.1:${await freePorts(1)}`;
  follower = start(standby, `standby follow ${dest} --verify-key ${certs}/own/backup-signing.pub`, {
    FLOTILLA_READINESS_ADDRESS: address,
  });
  await follower.event('point');
  expect((await fetch(`http://${address}/readyz`)).status).toBe(200);
  expect(await health(standby, 'Healthy')).toMatch(/standby of cluster \w+ with a lag of/);
  const { out } = await standby.run(['doctor']);
  expect(out).toMatch(/standby: has cluster \w+ as of/);
  expect(out).not.toMatch(/restore is|backed up/);
  await expectMetrics(
    standby,
    /^flotilla_standby_state\{state="following"\} 1.*^flotilla_standby_lag_seconds \d/ms,
    /^flotilla_(backup_never_completed|findings\{kind="other"\} 1)/m,
  );
  expect(await standby.run(['standby', 'resync', dest])).toMatchObject({
    code: 0,
    out: expect.stringContaining('Nothing to do'),
  });
  await expectClientsTold(standby, 'standby');
  await vi.waitFor(
    async () => expect(await standby.json(['status'])).toMatchObject([{ standby: { heartbeatMs: 1_000 } }]),
    30_000,
  );
});

test('a demoted cluster is unavailable, and tells its clients why', async () => {
  expect(await primary.json(['standby', 'demote', dest])).toMatchObject([
    { event: 'demoted', changed: true },
  ]);
  expect(await health(primary, 'Unavailable')).toContain('demoted');
  await expectMetrics(primary, /^flotilla_standby_state\{state="demoted"\} 1/m, /^flotilla_backup_last/m);
  await expectClientsTold(primary, 'demoted');
});

test('the point of a demotion can be named after later points with the same data', async () => {
  const { out } = await primary.run(['standby', 'demote', dest, '--json']);
  const { id, time } = JSON.parse(out).point;
  await primary.json(['role', 'add', 'late', '--prefix', 'late/']);
  await vi.waitFor(() => expect(JSON.parse(follower.out.at(-1) ?? '').time).toBeGreaterThan(time), 30_000);
  expect(await standby.json(['standby', 'promote', dest, '--plan', '--id', id])).toMatchObject([
    { event: 'planned', isLossless: true },
  ]);
});

test('without the destination, a promotion cannot exclude a loss', async () => {
  await archiver.stop();
  const { time } = JSON.parse(archiver.out.at(-1) ?? '');
  await vi.waitFor(
    () => expect(JSON.parse(follower.out.at(-1) ?? '').time).toBeGreaterThanOrEqual(time),
    30_000,
  );
  expect(await follower.stop()).toMatchObject({ code: 0 });
  renameSync(dest, `${dest}-lost`);
  expect(await standby.run(['standby', 'promote', dest])).toMatchObject(refusal('--accept-loss'));
  const lossy = ['standby', 'promote', dest, '--accept-loss'];
  const { err } = await standby.run(lossy);
  const id = /add --id (\S+)/.exec(err)?.[1] ?? err;
  const takeOver = [...lossy, '--id', id, '--take-over'];
  expect(await standby.run(takeOver)).toMatchObject(refusal('add --force'));
  expect(await standby.run([...takeOver, '--force'])).toMatchObject(refusal('is not fenced'));
  expect(await standby.run(['get', 'key'])).toMatchObject({ out: '1' });
  expect(await health(standby, 'Healthy')).toContain('all 2 shards are served');
  await expectMetrics(standby, /^flotilla_backup_never_completed 1/m, /^flotilla_standby/m);
  expect(await standby.json(['standby', 'follow', dest])).toEqual([{ event: 'ended', reason: 'promoted' }]);
});

test('a resync refuses the promoted cluster, and --primary chooses between the timelines once it is closed', async () => {
  renameSync(`${dest}-lost`, dest);
  for (const line of [`follow ${dest} --resync`, `resync ${dest}`])
    expect(await standby.run(['standby', ...line.split(' ')])).toMatchObject(refusal('standby demote'));
  await primary.json(['standby', 'demote', dest, '--undo']);
  await start(
    primary,
    `backup follow ${dest} --every 500ms --heartbeat 1s --sign-key ${certs}/own/backup-signing.key`,
  ).event('point');
  await start(
    standby,
    `backup follow ${dest} --every 500ms --heartbeat 1s --sign-key ${certs}/own/backup-signing.key`,
  ).event('point');
  await standby.json(['standby', 'demote', dest]);
  const [{ clusterId }] = (await primary.json(['status'])) as [{ clusterId: string }];
  const { code, out, err } = await standby.run(['standby', 'resync', dest, '--primary', clusterId]);
  expect(code, err).toBe(0);
  expect(out).toMatch(new RegExp(`complete.* standby of cluster ${clusterId}.*start its follower`, 's'));
});
