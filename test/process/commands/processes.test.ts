// @module-tag release
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { freePorts, occupy, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, endAll, flotilla, Running } from '../../support/process/running.ts';
import { crashStore, readyPid } from '../../support/process/supervised.ts';
import { until } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

async function machine(): Promise<{ cwd: string; port: number; args: string[] }> {
  const [cwd, port] = [temporaryDirectory(), await freePorts(2)];
  writeFileSync(
    join(cwd, 's1.yaml'),
    `id: s1\nlisten: ${port}\ndata: data\nbootstrap: s1\nshards: 2\ndrain-timeout: 100ms\n`,
  );
  return { cwd, port, args: ['store', '--config', 's1.yaml', '--json'] };
}

test('a single store becomes the first of two, and runs alone again only when the second is empty', async () => {
  const { cwd, port, args } = await machine();
  const start = (count?: string): Running => new Running(args, { cwd, env: { FLOTILLA_PROCESSES: count } });
  let running = start();
  await running.event('ready');
  await using db = await connect({ endpoints: `127.0.0.1:${port}`, timeoutMs: 60_000 });
  await db.admin.join({ 1: ['s1'] });
  await db.put('key', 'value');
  await running.stop();

  running = start('2');
  for (const id of ['s1', 's1.2']) {
    const pid = await readyPid(running, id);
    if (process.platform === 'linux')
      expect(readFileSync(`/proc/${pid}/environ`, 'latin1')).toContain('MALLOC_MMAP_THRESHOLD_=');
  }
  await db.admin.scale();
  expect((await db.admin.status()).stores).toMatchObject([
    { storeId: 's1', node: 'node-s1' },
    { storeId: 's1.2', node: 'node-s1', address: `127.0.0.1:${port + 1}` },
  ]);
  process.kill(running.pid, 'SIGHUP');
  await running.line(/"store":"s1\.2".*hangup-ignored/);
  await crashStore(running, 's1.2');
  // The stores share the supervisor's standard error, so this also waits for their exit.
  await running.stop('SIGKILL');
  expect(running.err.filter((line) => line.includes('"store-stopped"'))).toHaveLength(2);

  expect(await flotilla(args, { cwd })).toMatchObject({
    code: 1,
    err: expect.stringContaining(
      'store s1.2 in data/processes/2 holds replicas. Start with --processes 2, and run flotilla scale --without s1.2',
    ),
  });
  expect((await flotilla(['recover', 'data', '--plan'], { cwd })).out).toContain(
    'once you start s1 and s1.2',
  );
  expect((await flotilla(['dump', '--from-disk', 'data'], { cwd })).err).toContain(
    'repeat the command for data/processes/2',
  );

  running = start('2');
  for (const id of ['s1', 's1.2']) await readyPid(running, id);
  await db.admin.scale({ without: ['s1.2'] });
  await running.line(/"store":"s1\.2".*(?:group-dismantled|replica-replaced)/);
  expect((await running.stop()).code).toBe(0);
  running = start();
  await running.event('ready');
  expect((await db.get('key'))?.text()).toBe('value');
  expect(readdirSync(join(cwd, 'data/processes/2'))).toContain('identity.json');

  await until(
    's1.2 to be forgotten',
    async () => (await flotilla(['forget', 's1.2', '--endpoints', `127.0.0.1:${port}`])).code === 0,
  );
  await running.stop();
  expect((await flotilla(['recover', 'data', '--plan'], { cwd })).out).toMatch(/once you start s1$/m);
});

test('the second store serves while the first is damaged, and keeps its data when that is rebuilt', async () => {
  const { cwd, port, args } = await machine();
  const start = (): Running => new Running([...args, '--processes', '2'], { cwd });
  const settings = `id: s1\nlisten: ${port}\ndata: data\ndrain-timeout: 100ms\n`;
  writeFileSync(join(cwd, 's1.yaml'), `${settings}join: 127.0.0.1:${port + 1}\nbootstrap: s1.2\nshards: 2\n`);
  let running = start();
  for (const id of ['s1', 's1.2']) await readyPid(running, id);
  await using db = await connect({ endpoints: `127.0.0.1:${port + 1}`, timeoutMs: 60_000 });
  await db.admin.join({ 1: ['s1.2'] });
  await running.stop();

  writeFileSync(join(cwd, 'data/identity.json'), 'damaged');
  running = start();
  expect(await running.event('store-ended')).toMatchObject({ id: 's1', restart: false });
  await running.line(/Leave any subdirectory .+processes/);
  await db.put('key', 'value');
  await running.stop();

  for (const name of readdirSync(join(cwd, 'data')))
    if (name !== 'processes') rmSync(join(cwd, 'data', name), { recursive: true });
  await readyPid(start(), 's1');
  expect((await db.get('key'))?.text()).toBe('value');
  const { err } = await flotilla(['forget', 's9,node-s1', '--endpoints', `127.0.0.1:${port}`]);
  expect(err).toContain('store s1 is still connected');
});

test('a port in use stops all stores', async () => {
  const { cwd, port, args } = await machine();
  const other = (await occupy(port + 1)).on('connection', (socket) => socket.destroy());
  const { code, err } = await flotilla([...args, '--processes', '2'], { cwd });
  other.close();
  expect(code).toBe(1);
  expect(err).toContain(`listen on 127.0.0.1:${port + 1}`);
  expect(err).toContain('store s1.2 ended with exit code 1 before it was ready');
});

test('a missing certificate is reported with the command that adds it', async () => {
  const { cwd, args } = await machine();
  const run = (line: string) => flotilla(line.split(' '), { cwd });
  await run('cert ca');
  await run('cert store s1');
  const advice = 'cert store s1 --processes 2';
  const tls = '--tls-ca certs/ca.crt --tls-cert certs/s1.crt --tls-key certs/s1.key';
  expect((await run(`${args.join(' ')} ${tls} --processes 2`)).err).toContain(advice);
  expect((await run(advice)).out).toMatch(
    /^wrote certs\/s1\.2\.crt and certs\/s1\.2\.key for \S+\/store\/s1\.2,.*$/,
  );
  expect((await run('cert renew s1')).err).toContain('s1.2 must be renewed too');
});

test('auto starts the stores that it can on a machine that has gained cores', async () => {
  const { cwd, port, args } = await machine();
  const cores =
    "require('node:os').availableParallelism = () => 4; require('node:module').syncBuiltinESMExports();";
  writeFileSync(join(cwd, 'cores.cjs'), cores);
  const options = { cwd, env: { NODE_OPTIONS: '--require ./cores.cjs' } };
  const tls = ['--tls-ca=certs/ca.crt', '--tls-cert=certs/s1.crt', '--tls-key=certs/s1.key'];
  const auto = [...args, ...tls, '--processes=auto', '--memory=2GiB'];
  await flotilla(['cert', 'ca'], { cwd });
  await flotilla(['cert', 'store', 's1'], { cwd });
  let running = new Running(auto, options);
  await running.line(/running only 1 of 2 stores.*cert store s1 --processes 2/);
  await running.event('ready');
  await running.stop();

  // A store that has run before is never left out.
  mkdirSync(join(cwd, 'data/processes/2'), { recursive: true });
  expect(await flotilla(auto, options)).toMatchObject({
    code: 1,
    err: expect.stringContaining('store s1.2 needs'),
  });

  await flotilla(['cert', 'store', 's1', '--processes=2'], { cwd });
  await using _ = (await occupy(port + 1)).on('connection', (socket) => socket.destroy());
  running = new Running(auto, options);
  expect(await running.event('store-ended')).toMatchObject({ id: 's1.2', restart: false });
  await readyPid(running, 's1');
  expect((await running.stop()).code).toBe(0);
});

test('the stores start and stop while nobody reads their log', async () => {
  const { cwd, port, args } = await machine();
  execFileSync('mkfifo', ['log'], { cwd });
  const pipe = openSync(join(cwd, 'log'), constants.O_RDWR | constants.O_NONBLOCK);
  expect(() => {
    for (;;) writeSync(pipe, Buffer.alloc(4096));
  }).toThrow('EAGAIN');
  const running = new Running(['-c', `exec ${commandLine([...args, '--processes=2'])} >log 2>&1`], {
    cwd,
    file: 'sh',
  });
  for (const each of [port, port + 1])
    await until(
      'a ready store',
      () =>
        fetch(`http://127.0.0.1:${each}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        ),
      60_000,
    );
  expect((await running.stop()).code).toBe(0);
  closeSync(pipe);
});
