// @module-tag release
import { cpSync, existsSync, globSync, renameSync, rmSync, symlinkSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connector } from '../../../packages/cli/src/framework/connect.ts';
import { Output } from '../../../packages/cli/src/framework/output.ts';
import { createBackup } from '../../../packages/cli/src/recovery/backup/create.ts';
import { DirectoryStore } from '../../../packages/cli/src/recovery/destination/directory-store.ts';
import { runbookOf } from '../../support/process/alerts-page.ts';
import { nextPoint, startArchiver, timesOf } from '../../support/process/archiver.ts';
import { Cluster, devArgs } from '../../support/process/cluster.ts';
import { runStep, stepsOf } from '../../support/process/guide-steps.ts';
import { call } from '../../support/process/in-process.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla, testedBinary } from '../../support/process/running.ts';
import { hasS3Server, startS3Server } from '../../support/process/s3-server.ts';
import { Server } from '../../support/process/server.ts';
import { makeShellContext } from '../../support/process/shell.ts';
import { until } from '../../support/process/waits.ts';

// Takes backups of one cluster, and restores them into new ones.

const NEVER = 'flotilla_backup_never_completed';
let source: Cluster;

beforeAll(async () => {
  source = await Cluster.start({ stores: 1 });
  const input = Array.from({ length: 500 }, (_, at) => JSON.stringify({ key: `user:${at}`, value: `${at}` }));
  await source.run(['load', '-'], { input: input.join('\n') });
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await endAll();
  removeDirectories();
});

async function backUp(
  location: string,
  ...options: string[]
): Promise<Record<string, unknown> & { id: string }> {
  const [created] = await source.json(['backup', 'create', location, ...options]);
  return { ...created, id: String(created?.id) };
}

/** Changes, adds and deletes a key. */
async function change(number: number): Promise<void> {
  await source.json(['put', `user:${number}`, 'changed']);
  await source.json(['put', `new:${number}`, 'added']);
  await source.json(['del', `user:${number + 100}`]);
}

/** All records with their versions, in key order. */
async function contentsOf(endpoints: readonly string[]): Promise<string> {
  const { code, out } = await call(['scan', '', '--json', '--endpoints', endpoints.join(',')]);
  expect(code).toBe(0);
  return out;
}

function refusal(text: string): object {
  return { code: 1, err: expect.stringContaining(text) };
}

test('the backup and restore guides work, and unusable backups and targets are refused', async () => {
  const shell = makeShellContext(source.endpoints);
  expect(await metricOf(NEVER)).toBe(1);
  // The source is a cluster of `dev`.
  expect((await call(['doctor', '--endpoints', source.endpoints.join()])).out).not.toContain('backed up');
  const steps = stepsOf('operations/backups.md');
  const restoreAt = steps.findIndex(({ command }) => command.startsWith('flotilla store'));
  for (const step of steps.slice(0, restoreAt)) {
    if (step.command.includes('--incremental')) await change(1);
    await runStep(step, shell);
  }
  const backups = join(shell.cwd, 'backups');
  const [full = '', incremental = ''] = globSync('*', { cwd: backups }).sort();
  const contents = await contentsOf(source.endpoints);
  expect(contents.split('\n')).toHaveLength(500);

  const port = await freePorts(1);
  const target = `127.0.0.1:${port}`;
  const refuseCorruptCopies = async (): Promise<void> => {
    const faults: Record<string, (copy: string) => void> = {
      'it has 10 of': (copy) => truncateSync(join(copy, full, 'shard-0015.records'), 10),
      'which is missing': (copy) => rmSync(join(copy, full), { recursive: true }),
      'is incomplete': (copy) => rmSync(join(copy, incremental, 'manifest.json')),
    };
    for (const [text, corrupt] of Object.entries(faults)) {
      const copy = temporaryDirectory();
      cpSync(backups, copy, { recursive: true });
      corrupt(copy);
      for (const command of [
        ['backup', 'verify'],
        ['restore', '--endpoints', target],
      ])
        expect(await call([...command, copy, '--id', incremental])).toMatchObject(refusal(text));
    }
    expect(await contentsOf([target])).toBe('');
  };
  const refuseOccupiedTarget = async (): Promise<void> => {
    const run = (...args: string[]) => call([...args, '--endpoints', target]);
    await run('put', 'present', 'x');
    const before = await contentsOf([target]);
    expect(await run('restore', backups)).toMatchObject(refusal('not empty'));
    expect(await contentsOf([target])).toBe(before);
    await run('del', 'present');
  };
  const targetShell = { ...shell, env: { ...shell.env, FLOTILLA_ENDPOINTS: target } };
  for (const step of steps.slice(restoreAt)) {
    if (step.command.startsWith('flotilla restore')) {
      await refuseCorruptCopies();
      await refuseOccupiedTarget();
    }
    await runStep({ ...step, command: step.command.replace('7401', String(port)) }, targetShell);
  }
  expect(await contentsOf([target])).toBe(contents);

  expect(await call(['restore', backups, '--id', full, '--endpoints', target])).toMatchObject(
    refusal('start a new cluster'),
  );
  expect(await contentsOf([target])).toBe(contents);

  const doctor = () => call(['doctor', '--endpoints', target]);
  expect([await metricOf(NEVER), await metricOf(NEVER, target)]).toEqual([0, 1]);
  expect(await doctor()).toMatchObject({ code: 0, out: expect.stringContaining('has never been backed up') });
  await call(['backup', 'create', backups, '--endpoints', target]);
  expect((await doctor()).out).not.toContain('backed up');
});

async function metricOf(name: string, address = source.endpoints[0]): Promise<number> {
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(metrics)?.[1]);
}

test("the commands in the alert's runbook reset the backup age", async () => {
  const runbook = runbookOf('FlotillaBackupTooOld');
  const commands = [...runbook.matchAll(/(?<=^|`)flotilla [^`\n]+/gm)].map(([command]) => command);
  expect(commands).toContain('flotilla backup create DEST --encryption-key KEY');
  const shell = makeShellContext(source.endpoints);
  await runStep({ command: 'flotilla cert encryption-key && mv certs/*.key KEY', expected: [] }, shell);
  const startedAt = Math.floor(Date.now() / 1000);
  for (const command of commands) await runStep({ command, expected: [] }, shell);
  await until(
    'a newer backup time',
    async () => (await metricOf('flotilla_backup_last_success_timestamp_seconds')) >= startedAt || undefined,
  );
});

test('a corrupt backup starts no cluster, and is not used as a base', async () => {
  const backups = temporaryDirectory();
  const { id } = await backUp(backups);
  rmSync(join(backups, id, 'shard-0000.records'));
  const directory = join(temporaryDirectory(), 'unused');
  const args = devArgs(directory, await freePorts(1), 1, ['--restore', backups]);
  expect(await flotilla(args)).toMatchObject(refusal('it is missing'));
  expect(existsSync(directory)).toBe(false);

  expect(await source.run(['backup', 'create', backups, '--incremental'])).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^created full backup/),
    err: expect.stringContaining(`backup ${id} is corrupt`),
  });
  expect(globSync('*', { cwd: backups })).toHaveLength(2);
});

test('an interrupted backup leaves no files and no marks', async () => {
  const stop = new AbortController();
  class Interrupting extends DirectoryStore {
    override async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
      await super.write(name, data);
      if (name.endsWith('shard-0003.records')) stop.abort();
    }
  }
  const store = new Interrupting(temporaryDirectory());
  const database = await connector.open(source.endpoints, 30_000);
  const output = new Output({ json: false, stdout: process.stdout, stderr: process.stderr });
  const backup = createBackup({ database, store, output, signal: stop.signal }, false);
  await expect(backup.finally(() => database.close())).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
  expect(globSync('*', { cwd: store.location })).toEqual([]);
  expect(await metricOf('flotilla_backup_marks')).toBe(0);
});

test.skipIf(!hasS3Server)('backups in S3 are created, pruned and restored with dev --restore', async () => {
  for (const [name, value] of Object.entries(await startS3Server('backups'))) vi.stubEnv(name, value);
  const location = 's3://backups/shop';
  const full = await backUp(location, '--incremental');
  await change(2);
  const contents = await contentsOf(source.endpoints);
  const incremental = await backUp(location, '--incremental');
  expect([full.base, incremental.base]).toEqual([undefined, full.id]);
  await change(3);
  const latest = await backUp(location);
  expect(await source.json(['backup', 'prune', location, '--keep', '2'])).toMatchObject([{ removed: [] }]);

  const restored = await Cluster.start({ stores: 1, args: ['--restore', location, '--id', incremental.id] });
  expect(await contentsOf(restored.endpoints)).toBe(contents);
  await restored.stop();

  const removed = [incremental.id, full.id];
  for (const plan of [['--plan'], []])
    expect(await source.json(['backup', 'prune', location, '--keep', '1', ...plan])).toMatchObject([
      { removed },
    ]);
  expect(await source.json(['backup', 'list', location])).toMatchObject([
    { id: latest.id, state: 'complete' },
  ]);
});

test('pruning removes nothing while the backup that would remain is unusable, or its volume is missing', async () => {
  const location = temporaryDirectory();
  const ids = [(await backUp(location)).id, (await backUp(location)).id];
  const prune = (from: string): Promise<unknown> => call(['backup', 'prune', from, '--keep', '1']);
  const file = join(location, `${ids[1]}/shard-0000.records`);
  renameSync(file, `${file}.away`);
  expect(await prune(location)).toMatchObject(refusal('nothing was pruned'));
  symlinkSync(file, file);
  expect(await prune(location)).toMatchObject({ err: expect.stringContaining('ELOOP') });
  expect(await prune(join(location, 'unmounted'))).toMatchObject({ out: 'removed 0 of 0 backups' });
  expect(globSync('*', { cwd: location })).toEqual(ids);
  renameSync(`${file}.away`, file);
  expect(await prune(location)).toMatchObject({ code: 0 });
  expect(globSync('*', { cwd: location })).toEqual(ids.slice(1));
});

test('pruning keeps a backup from a clock that was behind, because it has the latest writes', async () => {
  const location = temporaryDirectory();
  const older = await backUp(location);
  await change(4);
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - 86_400_000, shouldAdvanceTime: true });
  const created = await call(['backup', 'create', location, '--endpoints', source.endpoints.join()]).finally(
    () => vi.useRealTimers(),
  );
  expect(created.code).toBe(0);
  expect(await call(['backup', 'prune', location, '--keep', '1'])).toMatchObject({
    out: `removed ${older.id}\nremoved 1 of 2 backups`,
  });
});

test('a point after a doubling is verified, restores a prefix, and starts a cluster with dev --restore', async () => {
  const location = temporaryDirectory();
  const cluster = await Cluster.bootstrap({ stores: 1, shards: 2 });
  await cluster.json(['join', '1', '--stores', 's1', '--wait']);
  await using db = await connect({ endpoints: cluster.endpoints, timeout: 60_000 });
  const keys = Array.from({ length: 80 }, (_, at) => `p/${at}`);
  const write = (count: number, value: string): Promise<unknown> =>
    db.putMany(keys.slice(0, count).map((key) => [key, value] as const));
  const values = async (): Promise<unknown> => (await db.getMany(keys)).map((record) => record?.text());
  await write(80, 'in the backup');
  const args = [
    'backup',
    'follow',
    location,
    '--json',
    '--every',
    '200ms',
    '--endpoints',
    cluster.endpoints.join(),
  ];
  const archiver = new Server({ id: 'archiver', binary: testedBinary, args });
  await startArchiver(archiver);
  await write(60, 'before the doubling');
  await cluster.json(['shards', 'double', '--from', '2']);
  await write(40, 'after the doubling');
  await db.deleteMany(keys.slice(0, 20));
  const expected = await values();
  const at = await nextPoint(archiver, () => db.put('other', ''));
  await archiver.stop();
  expect(timesOf(archiver, 'created')).toHaveLength(1);

  expect(await call(['backup', 'verify', location, '--at', at])).toMatchObject({ code: 0 });

  const restored = await Cluster.start({ stores: 1, args: ['--restore', location, '--at', at] });
  await using copy = await connect({ endpoints: restored.endpoints, timeout: 60_000 });
  expect((await copy.admin.config()).shards).toHaveLength(4);
  expect(await copy.getMany(keys)).toEqual(await db.getMany(keys));

  await db.deleteRange({ prefix: 'p/' });
  await cluster.json(['restore', location, '--prefix', 'p/', '--at', at]);
  expect(await values()).toEqual(expected);
});
