// @module-tag release
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, endAll, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// Resource limits and operating accidents, on real processes.

afterEach(async () => {
  await endAll();
  removeDirectories();
});

const onLinux = test.runIf(process.platform === 'linux');
/** Longer than the intervals at which a store samples its memory and checks its directory. */
const SHORTAGE_MS = 12_000;

async function start(id: string, flags: readonly string[], ulimit = '-c 0', env = {}) {
  const data = join(temporaryDirectory(), id);
  const address = `127.0.0.1:${await freePorts(1)}`;
  const command = commandLine(['store', '--id', id, '--data', data, '--listen', address, ...flags]);
  const running = new Running(['-c', `ulimit ${ulimit}; exec ${command}`], { file: 'sh', env });
  await running.line(/^store \w+ is ready/);
  return { running, address, data };
}

async function client(address: string): Promise<Db> {
  const db = await connect({ endpoints: [address] });
  onTestFinished(() => db.close());
  return db;
}

test('a store whose directory is deleted exits, and status shows the cause', async () => {
  // After a short-lived connection, even the first failed dial is logged at debug level.
  const first = await start('s1', ['--bootstrap', 's1', '--shards', '4', '--log-level', 'debug']);
  const second = await start('s2', ['--join', first.address]);
  const db = await client(first.address);
  await db.admin.join({ 1: ['s2'] });
  await db.put('key', 'value');
  rmSync(second.data, { recursive: true, maxRetries: 3 });
  expect(await second.running.exit).toEqual({ code: 70, signal: undefined });
  await until('a failed dial', async () =>
    first.running.err.some((line) => line.includes('peer-unreachable')),
  );
  const { problems } = await db.admin.status();
  expect(problems.map(({ evidence }) => evidence).join('\n')).toMatch(
    /it stopped: .*(\.wal|data\.mdb) was deleted/,
  );
});

onLinux('a store serves under an address space limit of 16 GiB', async () => {
  const { address } = await start('s1', ['--bootstrap', 's1', '--shards', '4'], `-v ${16 * 1024 * 1024}`);
  const db = await client(address);
  await db.admin.join({ 1: ['s1'] });
  await db.put('key', 'value');
  expect((await db.get('key'))?.text()).toBe('value');
});

onLinux('clients cannot use up the file descriptors that peers and probes need', async () => {
  const { address } = await start('s1', ['--bootstrap', 's1', '--shards', '4'], '-n 100');
  const db = await client(address);
  const others: Db[] = [];
  const fill = async (): Promise<void> => {
    while (others.length < 100) others.push(await client(address));
  };
  await expect(fill()).rejects.toThrow(
    /file descriptor limit \(ulimit -n\) of 100 allows 19 client connections/,
  );
  expect(others).toHaveLength(18);
  expect((await fetch(`http://${address}/livez`)).status).toBe(200);
  await start('s2', ['--join', address]);
  const { problems } = await db.admin.status();
  expect(problems.map(({ what }) => what)).toContain(
    'store s1 is refusing clients for lack of file descriptors',
  );
  await Promise.all(others.map((other) => other.close()));
  expect((await (await client(address)).admin.status()).stores).toHaveLength(2);
});

test('a store that exits for lack of descriptors names the limit', async () => {
  const preload = join(temporaryDirectory(), 'exhaust.cjs');
  writeFileSync(
    preload,
    `process.on('SIGUSR2', () => { for (;;) require('node:fs').openSync(__filename); });`,
  );
  const env = { NODE_OPTIONS: `--require=${preload}` };
  const { running } = await start('s1', ['--bootstrap', 's1', '--shards', '4'], '-n 256', env);
  process.kill(running.pid, 'SIGUSR2');
  expect(await running.exit).toEqual({ code: 70, signal: undefined });
  expect(running.err.at(-1)).toMatch(/"reason":"EMFILE.*raise ulimit -n/);
});

test('the periodic work of a store survives a shortage of descriptors', async () => {
  const preload = join(temporaryDirectory(), 'exhaust.cjs');
  writeFileSync(
    preload,
    `const { closeSync, openSync } = require('node:fs');
    process.on('SIGUSR2', () => {
      const held = [];
      const take = () => { try { for (;;) held.push(openSync(__filename)); } catch {} };
      const taking = setInterval(take, 10);
      setTimeout(() => {
        clearInterval(taking);
        for (const fd of held) closeSync(fd);
        console.log('released', held.length);
      }, ${SHORTAGE_MS});
    });`,
  );
  const env = { NODE_OPTIONS: `--require=${preload}` };
  const { running, address } = await start('s1', ['--bootstrap', 's1', '--shards', '4'], '-n 256', env);
  const db = await client(address);
  await db.admin.join({ 1: ['s1'] });
  await db.put('key', 'before');
  process.kill(running.pid, 'SIGUSR2');
  await running.line(/^released [1-9]/);
  await db.put('key', 'after');
  expect((await db.get('key'))?.text()).toBe('after');
});
