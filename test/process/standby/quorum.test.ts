// @module-tag release
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { type Environment, endAll, type Running, testedBinary } from '../../support/process/running.ts';

// Runs every recovery procedure with TLS, access control and one of three stores down. The rows share clusters, and run in order.

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });
afterAll(async () => {
  await endAll();
  removeDirectories();
});

const directory = temporaryDirectory();
const HASH = ['--shards', '2'];
const RANGES = ['--layout', 'range'];

const tlsOf = (name: string): Environment => ({
  FLOTILLA_TLS_CA: join(directory, 'ca.crt'),
  FLOTILLA_TLS_CERT: join(directory, `${name}.crt`),
  FLOTILLA_TLS_KEY: join(directory, `${name}.key`),
});

function environmentOf({ stores }: Cluster, client: string): Environment {
  return { ...tlsOf(client), FLOTILLA_ENDPOINTS: stores.map(({ address }) => address).join() };
}

/** `./` stands for the directory of the test. */
function argumentsOf(line: string): string[] {
  return line.split(' ').map((word) => (word.startsWith('./') ? join(directory, word) : word));
}

async function run(cluster: Cluster, line: string, client = 'admin'): Promise<string> {
  const args = [...(line.startsWith('recover') ? [] : ['--timeout', '60s']), ...argumentsOf(line)];
  const { code, out, err } = await runInProcess(args, {}, environmentOf(cluster, client));
  if (code !== 0) throw new Error(`${line} ended with ${code}: ${out}${err}`);
  return out + err;
}

function spawn(cluster: Cluster, line: string): Running {
  return testedBinary.spawn(argumentsOf(line), environmentOf(cluster, 'admin'));
}

async function startDegraded(args: readonly string[], isSecured = true): Promise<Cluster> {
  const cluster = await Cluster.bootstrap({ args, envOf: tlsOf });
  await run(cluster, 'join 1 --stores s1,s2,s3 --wait');
  await run(cluster, 'user add root --role admin --cert admin');
  if (isSecured) await run(cluster, 'auth enable');
  await cluster.kill('s3');
  return cluster;
}

async function addShop(cluster: Cluster, certificate: string): Promise<void> {
  await run(cluster, 'role add orders --prefix orders/');
  await run(cluster, `user add shop --role orders --cert ${certificate}`);
}

async function expectServes(cluster: Cluster, value: string): Promise<void> {
  expect((await run(cluster, 'get orders/1', 'shop')).trim()).toBe(value);
  await run(cluster, 'put orders/2 written', 'shop');
  await expect(run(cluster, 'get other', 'shop')).rejects.toThrow('permission denied');
}

async function expectRestores(args: readonly string[], source: string, value: string): Promise<void> {
  const target = await startDegraded(args);
  await run(target, `restore ${source}`);
  await expectServes(target, value);
  await target.kill('s1', 's2');
}

let primary: Cluster;
let standby: Cluster;

beforeAll(async () => {
  for (const line of ['ca', 'store s1 s2 s3', 'client admin', 'client shop', 'client old'])
    await call(argumentsOf(`cert ${line} --dir ./`));
  primary = await startDegraded(HASH);
  await addShop(primary, 'old');
  await run(primary, 'user grant shop --cert shop');
  await run(primary, 'user revoke shop --cert old');
});

const procedures: Record<string, () => Promise<void>> = {
  async 'the restore of a backup'() {
    await run(primary, 'put orders/1 full');
    await run(primary, 'backup create ./backups');
    await expectRestores(HASH, './backups', 'full');
  },

  async 'the restore of an incremental backup'() {
    await run(primary, 'put orders/1 incremental');
    await run(primary, 'backup create ./backups --incremental');
    await expectRestores(HASH, './backups', 'incremental');
  },

  async 'a restore without access control'() {
    const target = await startDegraded(HASH, false);
    await run(target, 'restore ./backups --skip-auth');
    expect((await run(target, 'get orders/1')).trim()).toBe('incremental');
    await target.kill('s1', 's2');
  },

  async 'the restore of a prefix'() {
    await run(primary, 'put orders/1 mistake');
    await run(primary, 'restore ./backups --prefix orders/ --overwrite');
    await expectServes(primary, 'incremental');
  },

  async 'the restore of key ranges'() {
    const source = await startDegraded(RANGES);
    await addShop(source, 'shop');
    for (const line of ['put orders/1 ranges', 'shards split --at orders/2', 'backup create ./ranges'])
      await run(source, line);
    await source.kill('s1', 's2');
    await expectRestores(RANGES, './ranges', 'ranges');
  },

  async 'a restore that enables access control, by the advice of its refusal,'() {
    const refusing = await startDegraded(RANGES, false);
    await expect(run(refusing, 'restore ./ranges')).rejects.toThrow(/no response from s3.*--bootstrap/);
    await refusing.kill('s1', 's2');

    const target = await Cluster.bootstrap({ args: RANGES, envOf: tlsOf, stores: 2, port: refusing.port });
    await run(target, 'join 1 --stores s1,s2 --wait');
    await run(target, 'user add root --role admin --cert admin');
    await run(target, 'restore ./ranges');
    await expectServes(target, 'ranges');

    const { address } = refusing.store('s3');
    rmSync(join(refusing.directory, 's3'), { recursive: true });
    await refusing.revive('s3');
    await expect(run(target, `get orders/1 --endpoints ${address}`, 'old')).rejects.toThrow(
      'permission denied',
    );
    expect(await run(target, `get orders/1 --endpoints ${address}`, 'shop')).toContain('ranges');
    await Promise.all([target.kill('s1', 's2'), refusing.kill('s3')]);
  },

  async 'a demotion'() {
    await spawn(primary, 'backup follow ./points --every 1s').line(/^created full backup/);
    await run(primary, 'put orders/1 point');
    await run(primary, 'standby demote ./points');
    await expect(run(primary, 'status')).rejects.toThrow('This cluster is demoted');
  },

  async 'the undo of a demotion'() {
    await run(primary, 'standby demote ./points --undo');
    await expectServes(primary, 'point');
  },

  'the restore of a point': () => expectRestores(HASH, './points', 'point'),

  async 'a promotion'() {
    standby = await startDegraded(HASH);
    await addShop(standby, 'old');
    await spawn(standby, 'standby follow ./points').line(/^applied restore point/);
    expect(await run(standby, 'standby promote ./points --plan')).toMatch(
      /^replaces: user shop\nremoves: certificate old of user shop$.*^warning: store s3/ms,
    );
    await run(primary, 'put orders/1 last');
    await run(primary, 'standby demote ./points');
    await run(standby, 'standby promote ./points');
    await expectServes(standby, 'last');
    expect(await run(standby, 'user list')).not.toContain('old');
  },

  async 'a recovery from the loss of a second store'() {
    await standby.kill('s1', 's2');
    await run(standby, `recover ${join(standby.directory, 's1')} --lost s2,s3 --accept-data-loss`);
    await standby.revive('s1');
    await expectServes(standby, 'last');
  },
};

test.each(Object.entries(procedures))('%s succeeds while a store is down', (_, procedure) => procedure());
