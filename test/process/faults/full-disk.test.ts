// @module-tag release
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// A store must outlast a volume that another program has filled.

const MIB = 1024 * 1024;
const VALUE = randomBytes(7_500).toString('base64');

afterEach(async () => {
  await endAll();
  removeDirectories();
});

/** Returns `unshare` arguments that run a shell command with a private tmpfs mounted at `place`. */
function onSmallVolume(place: string, line: string): readonly string[] {
  const mount = `mount -t tmpfs -o size=520m none ${place} && ${line}`;
  return ['--user', '--map-root-user', '--mount', 'sh', '-c', mount];
}
const canMount = spawnSync('unshare', onSmallVolume('/mnt', 'true')).status === 0;

/** A process keeps the volume mounted, so that it outlives the stores. */
async function smallVolume(): Promise<string> {
  const place = temporaryDirectory();
  const holder = new Running(onSmallVolume(place, 'echo mounted && exec sleep 600'), { file: 'unshare' });
  await holder.line(/^mounted$/);
  return `/proc/${holder.pid}/root${place}`;
}

function fill(file: string): void {
  const zeros = new Uint8Array(4 * MIB);
  expect(() => {
    for (let written = 0; written <= 520 * MIB; written += zeros.length) appendFileSync(file, zeros);
  }).toThrow('ENOSPC');
}

async function singleStore(data: string, env: Record<string, string> = {}) {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const run = (args: readonly string[]) => flotilla([...args, '--endpoints', address]);
  const line = ['store', '--id', 's1', '--listen', address, '--data', data, '--join', address];
  const start = async (): Promise<Running> => {
    const store = new Running([...line, '--bootstrap', 's1', '--shards', '4'], { env });
    await store.line(/^store s1 is ready/);
    return store;
  };
  const store = await start();
  expect((await run(['join', '1', '--stores', 's1'])).code).toBe(0);
  const db = await connect(address);
  onTestFinished(() => db.close());
  await db.putMany(Array.from({ length: 200 }, (_, at) => [`k/${at}`, VALUE]));
  return { store, db, run, start };
}

async function expectReads(db: Db): Promise<void> {
  expect((await db.get('k/199'))?.text()).toBe(VALUE);
}

test.runIf(canMount)(
  'on a full volume a store deletes from its reserve, restarts, reads and resumes',
  async () => {
    const volume = await smallVolume();
    const data = join(volume, 's1');
    const other = join(volume, 'other-program');
    const tables = join(data, 'state', 'tables');
    const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    const tableBytes = (): number =>
      readdirSync(tables).reduce(
        (sum, name) => sum + (name.endsWith('.table') ? sizeOf(join(tables, name)) : 0),
        0,
      );
    const { store, db, run, start } = await singleStore(data);
    await until('the reserve', () => (sizeOf(join(data, 'reserve')) >= 4 * MIB ? true : undefined));

    fill(other);
    const before = tableBytes();
    for (let at = 0; at < 150; at++) await db.delete(`k/${at}`);
    await until('smaller tables', () => (tableBytes() < before / 2 ? true : undefined));
    await expect(db.put('refused', 'x', { timeout: 500 })).rejects.toThrow(/disk of the leader/);
    expect((await run(['status'])).out).toMatch(/disk of store s1 is full/);

    // The other program takes whatever the store frees. Until it does, a waiting write can use that space and resume.
    await until('a refused delete and its status', async () => {
      fill(other);
      const keys = Array.from({ length: 100 }, (_, at) => `${performance.now()}/${at}`.padEnd(1_000, 'k'));
      const failure = await db.deleteMany(keys, { timeout: 1_000 }).then(() => '', String);
      if (!/even for deletes/.test(failure)) return undefined;
      await expectReads(db);
      return /Store s1 has used up its disk reserve/.test((await run(['status'])).out) || undefined;
    });

    await store.stop('SIGKILL');
    fill(other);
    const restarted = await start();
    await expectReads(db);

    rmSync(other);
    await db.put('after', 'x');
    expect([(await db.get('after'))?.text(), await db.get('k/149')]).toEqual(['x', undefined]);
    expect((await run(['status'])).out).not.toMatch(/is full|reserve/);
    expect((await restarted.stop()).code).toBe(0);
  },
);

test('while its log waits for space, a store reads, resumes by itself and stops cleanly', async () => {
  const directory = temporaryDirectory();
  const marker = join(directory, 'full');
  const { store, db, run, start } = await singleStore(join(directory, 's1'), {
    NODE_OPTIONS: `--import=${new URL('../../support/process/failing-log.ts', import.meta.url)}`,
    FULL_DISK_MARKER: marker,
  });
  const exhaust = async (key: string): Promise<void> => {
    writeFileSync(marker, '');
    await expect(db.delete(key, { timeout: 500 })).rejects.toThrow();
    await until(
      'the status',
      async () => /used up its disk reserve/.test((await run(['status'])).out) || undefined,
    );
    await expectReads(db);
  };
  await exhaust('k/0');
  rmSync(marker);
  await db.put('after', 'x');

  await exhaust('k/1');
  expect((await store.stop()).code).toBe(0);
  rmSync(marker);
  await start();
  expect((await db.get('after'))?.text()).toBe('x');
});
