import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { realTimers, type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { changeSegment, openLog } from '../wal/test-harness.ts';
import { type DataDirectory, type DirectoryExpectations, openDataDirectory } from './data-directory.ts';
import { DataLock } from './data-lock.ts';
import { networkFileSystem, refuseNetworkFileSystem } from './disk-space.ts';
import { DataDirectoryError } from './errors.ts';
import { STORAGE_FORMAT_VERSION, writeIdentity } from './identity.ts';

const identity = { clusterId: 'c-1', storeId: 's1' };
const group = { gid: 1, incarnation: 1 };
const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
const replica = { group, raftId: 1, generation: 1, start: { index: 0, term: 0, confState }, removed: false };

let temporary: TemporaryDirectory;
let path: string;
beforeEach(() => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
});
afterEach(() => temporary.remove());

const open = (expectations: Partial<DirectoryExpectations> = {}): Promise<DataDirectory> =>
  openDataDirectory(path, { storeId: 's1', ...expectations }, { timers: realTimers });

async function problem(opening: Promise<DataDirectory>): Promise<DataDirectoryError> {
  try {
    await (await opening).close();
  } catch (error) {
    expect(error).toBeInstanceOf(DataDirectoryError);
    return error as DataDirectoryError;
  }
  throw new Error('the directory was opened');
}

/** Resolves to the incarnation. */
async function established(): Promise<string> {
  const directory = await open();
  await directory.establish(identity.clusterId);
  await new Promise((resolve) => directory.logStore.commit([{ group, replica }], resolve));
  directory.stateStore.put(new Uint8Array([1]), new Uint8Array([2]));
  await new Promise<unknown>((resolve) => directory.stateStore.commit(resolve));
  await directory.close();
  return directory.incarnation;
}

test('a new directory has no identity and rejects commits until it is established', async () => {
  const directory = await open();
  expect(directory.identity).toBeUndefined();
  expect(directory.logStore.replicas()).toEqual([]);
  expect(() => directory.logStore.commit([{ group, replica }], () => undefined)).toThrow(/identity/);
  expect(() => directory.stateStore.commit(() => undefined)).toThrow(/identity/);
  await directory.establish(identity.clusterId);
  expect(directory.identity).toMatchObject(identity);
  await directory.close();
});

test('an uninitialized directory keeps its incarnation across opens and initialization', async () => {
  const first = await open();
  await first.close();
  expect(await established()).toBe(first.incarnation);
  const directory = await open();
  expect(directory.identity?.incarnation).toBe(first.incarnation);
  await directory.close();
});

test('another store of any cluster can use an uninitialized directory, with a new incarnation', async () => {
  const first = await open();
  await first.close();
  const directory = await open({ storeId: 's2', clusterId: 'c-2' });
  expect(directory.identity).toBeUndefined();
  expect(directory.incarnation).not.toBe(first.incarnation);
  await directory.close();
});

test('data is refused under the identity file from before initialization', async () => {
  await (await open()).close();
  const file = join(path, 'identity.json');
  const blank = readFileSync(file);
  await established();
  writeFileSync(file, blank);
  expect((await problem(open())).problem).toBe('identity-missing');
});

test('an established directory reopens with its identity and data', async () => {
  await established();
  const directory = await open({ clusterId: 'c-1' });
  expect(directory.identity).toMatchObject(identity);
  expect(directory.logStore.replicas()).toEqual([replica]);
  expect(directory.stateStore.get(new Uint8Array([1]))).toEqual(new Uint8Array([2]));
  await directory.close();
});

test('only the owner can access the directory', async () => {
  await established();
  expect(statSync(path).mode & 0o777).toBe(0o700);
});

test('the directory of another store or cluster is refused, naming both', async () => {
  await established();
  const store = await problem(open({ storeId: 's2' }));
  expect(store.problem).toBe('other-store');
  expect(store.message).toMatch(/"s1".*"s2"/);
  const cluster = await problem(open({ clusterId: 'c-2' }));
  expect(cluster.problem).toBe('other-cluster');
  expect(cluster.message).toMatch(/"c-1".*"c-2"/);
  await (await open()).close();
});

test('a directory cannot be established for an unexpected cluster', async () => {
  const directory = await open({ clusterId: 'c-9' });
  await expect(directory.establish(identity.clusterId)).rejects.toThrow(/"c-1".*"c-9"/);
  await directory.close();
});

test.each(['wal', 'state'])(
  'a directory whose %s folder is missing is refused on every open',
  async (name) => {
    await established();
    rmSync(join(path, name), { recursive: true });
    expect((await problem(open())).problem).toBe('sentinel-missing');
    expect((await problem(open())).problem).toBe('sentinel-missing');
  },
);

test.each([
  ['wal/0000000001.wal', 'other-incarnation', /two data directories were mixed/],
  ['state/tables/data.mdb', 'sentinel-missing', /lost, zeroed or replaced/],
])('a directory whose %s was replaced by an empty one is refused', async (file, expected, message) => {
  await established();
  const other = temporaryDirectory();
  const blank = await openDataDirectory(other.path, { storeId: 's1' }, { timers: realTimers });
  await blank.close();
  writeFileSync(join(path, file), readFileSync(join(other.path, file)));
  const error = await problem(open());
  expect(error.problem).toBe(expected);
  expect(error.message).toMatch(message);
  other.remove();
});

test.each([0, 1])('a catalog file whose meta page %i was zeroed is refused', async (page) => {
  await established();
  const environment = new LmdbEnvironment(join(path, 'state/tables'));
  const pageBytes = environment.pageBytes();
  await environment.close();
  const file = join(path, 'state/tables/data.mdb');
  writeFileSync(file, readFileSync(file).fill(0, page * pageBytes, (page + 1) * pageBytes));
  const refused = await problem(open());
  expect(refused.problem).toBe('unreadable');
  expect(refused.message).toMatch(/has no valid LMDB header.*move .* away/);
});

test.each([0, 1, 2])(
  'a log that lost block %i is refused, because the affected groups are unknown',
  async (block) => {
    await established();
    changeSegment(join(path, 'wal'), 1, (file) => file.fill(0, block * 4096, (block + 1) * 4096));
    const refused = await problem(open());
    expect(refused.problem).toBe('unreadable');
    expect(refused.message).toMatch(/wal cannot be opened: .*0000000001\.wal has no valid .* move .* away/);
  },
);

test('data without an identity is refused', async () => {
  await established();
  rmSync(join(path, 'identity.json'));
  expect((await problem(open())).problem).toBe('identity-missing');
});

test('a used log without an identity or sentinel is refused', async () => {
  mkdirSync(path);
  const log = await openLog(join(path, 'wal'));
  await new Promise((resolve) => log.commit([], resolve));
  await log.close();
  expect((await problem(open())).problem).toBe('identity-missing');
});

test('environments of two incarnations are never mixed', async () => {
  const incarnation = await established();
  await writeIdentity(path, {
    identity: { ...identity, incarnation: 'bb02', formatVersion: 1 },
    state: 'established',
  });
  const error = await problem(open());
  expect(error.problem).toBe('other-incarnation');
  expect(error.message).toMatch(new RegExp(`${incarnation}.*bb02`));
});

test('a truncated or modified identity file is refused with a clear error', async () => {
  const incarnation = await established();
  const file = join(path, 'identity.json');
  const text = readFileSync(file, 'utf8');
  for (let length = 0; length < text.length - 1; length += 17) {
    writeFileSync(file, text.slice(0, length));
    expect((await problem(open())).problem).toBe('identity-damaged');
  }
  writeFileSync(file, text.replace(incarnation, 'aa02'));
  const error = await problem(open());
  expect(error.problem).toBe('identity-damaged');
  expect(error.message).toContain(file);
});

test('a directory keeps format 1 until it is raised, and the format never decreases', async () => {
  const incarnation = await established();
  const directory = await open();
  expect(directory.identity?.formatVersion).toBe(1);
  await directory.raiseFormat(2);
  await directory.raiseFormat(1);
  await directory.close();
  const reopened = await open();
  expect(reopened.identity).toEqual({ ...identity, incarnation, formatVersion: 2 });
  await reopened.close();
});

test('a newer storage format is refused and not touched', async () => {
  await established();
  await writeIdentity(path, {
    identity: { ...identity, incarnation: 'aa01', formatVersion: STORAGE_FORMAT_VERSION + 1 },
    state: 'established',
  });
  const error = await problem(open());
  expect(error.problem).toBe('newer-format');
});

test('the next start completes an initialization that a crash interrupted', async () => {
  await (await open()).close();
  await writeIdentity(path, {
    identity: { ...identity, incarnation: 'aa01', formatVersion: 1 },
    state: 'establishing',
  });
  const directory = await open();
  expect(directory.identity).toMatchObject(identity);
  await directory.close();
  const again = await open();
  expect(again.identity).toMatchObject(identity);
  await again.close();
});

test('a second open is refused until the first is closed', async () => {
  const first = await open();
  const error = await problem(open());
  expect(error.problem).toBe('in-use');
  expect(error.message).toContain(`already in use by pid ${process.pid}`);
  await first.close();
  await (await open()).close();
});

test('the lock is released when its process is killed', async () => {
  const script = `
    const { DataLock } = await import(${JSON.stringify(join(import.meta.dirname, 'data-lock.ts'))});
    await DataLock.take(process.argv[1]);
    console.log('locked');
    setInterval(() => undefined, 1000);
  `;
  await (await open()).close();
  const child = spawn(
    process.execPath,
    ['--conditions=flotilla-source', '--input-type=module', '-e', script, path],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  await once(child.stdout, 'data');
  expect((await problem(open())).message).toContain(`already in use by pid ${child.pid}`);
  child.kill('SIGKILL');
  await once(child, 'exit');
  await (await open()).close();
});

test('at most one of two containers acquires a stale lock concurrently', async () => {
  await (await open()).close();
  // A socket file without a listener, as after a power cut.
  const dead = createServer().listen(join(path, 'dead'));
  await once(dead, 'listening');
  linkSync(join(path, 'dead'), join(path, 'lock-1.sock'));
  dead.close();
  // Other platforms use no abstract socket, so only the directory is shared, as between containers.
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
  onTestFinished(() => platform.mockRestore());
  const takers = await Promise.allSettled([DataLock.take(path), DataLock.take(path)]);
  const taken = takers.flatMap((taker) => (taker.status === 'fulfilled' ? [taker.value] : []));
  expect(taken.length).toBeLessThan(2);
  for (const lock of taken) await lock.release();
  const lock = await DataLock.take(path);
  await expect(DataLock.take(path)).rejects.toMatchObject({ problem: 'in-use' });
  await lock.release();
});

test.each(['linux', 'darwin'] as const)('a path too long for a socket can be locked on %s', async (name) => {
  const long = join(path, 'd'.repeat(150));
  mkdirSync(long, { recursive: true });
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue(name);
  onTestFinished(() => platform.mockRestore());
  const lock = await DataLock.take(long);
  await expect(DataLock.take(long)).rejects.toMatchObject({ problem: 'in-use' });
  await expect(DataLock.takeReadOnly(long)).rejects.toMatchObject({ problem: 'in-use' });
  await lock.release();
  expect(readdirSync(long)).toEqual(['lock.json']);
});

test('the directory opens on a full disk', async () => {
  await established();
  // Writes to /dev/full fail with ENOSPC.
  rmSync(join(path, 'lock.json'));
  symlinkSync('/dev/full', join(path, 'lock.json'));
  const directory = await open();
  expect(directory.identity).toMatchObject(identity);
  await directory.close();
});

test('network file systems are refused by name', () => {
  expect(networkFileSystem(0x6969)).toBe('NFS');
  expect(networkFileSystem(0xef53)).toBeUndefined();
  expect(() => refuseNetworkFileSystem('/data', 0xff534d42)).toThrow(/CIFS.*local disk/s);
});

test('disk space is known immediately after opening', async () => {
  const directory = await open();
  expect(directory.disk.totalBytes()).toBeGreaterThan(directory.disk.freeBytes());
  expect(directory.disk.freeBytes()).toBeGreaterThan(0);
  await directory.close();
});

test.each([
  [[], ['.gitignore']],
  [['main.ts'], []],
])('a directory that had the files %j gets %j', async (files, added) => {
  mkdirSync(path);
  for (const name of files) writeFileSync(join(path, name), '');
  await (await open()).close();
  expect(readdirSync(path).filter((name) => name.startsWith('.'))).toEqual(added);
});
