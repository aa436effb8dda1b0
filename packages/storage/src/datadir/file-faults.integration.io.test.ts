import {
  copyFileSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { VirtualTime } from '@flotilla/base';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { checkFileLength } from '../btree/check-file.ts';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { realTimers, type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import { openStoppedLogs, openStoppedState } from './stopped-directory.ts';

let temporary: TemporaryDirectory;
let path: string;
let gid = 0;
beforeEach(() => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
});
afterEach(() => temporary.remove());

const open = (): Promise<DataDirectory> => openDataDirectory(path, { storeId: 's1' }, { timers: realTimers });

async function established(): Promise<DataDirectory> {
  const directory = await open();
  await directory.establish('c-1');
  return directory;
}

function commitToLog({ logStore }: DataDirectory): Promise<Error | undefined> {
  const group = { gid: ++gid, incarnation: 1 };
  const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const replica = {
    group,
    raftId: 1,
    generation: 1,
    start: { index: 0, term: 0, confState },
    removed: false,
  };
  return new Promise((resolve) => logStore.commit([{ group, replica }], resolve));
}

describe.each([
  ['log', 'wal/0000000001.wal'],
  ['state', 'state/tables/data.mdb'],
])('the %s file', (name, fileName) => {
  const file = (): string => join(path, fileName);

  function commit(directory: DataDirectory): Promise<Error | undefined> {
    if (name === 'log') return commitToLog(directory);
    const { stateStore } = directory;
    stateStore.put(Uint8Array.of(1, ++gid), Uint8Array.of(2));
    return new Promise((resolve) => stateStore.commit(resolve, 'soon'));
  }

  test.each([0, 100, 4096, 8192, 12_000])(
    'truncated to %i bytes is reported at open and by inspect',
    async (size) => {
      await (await established()).close();
      truncateSync(file(), size);
      const message = `${basename(fileName)} is truncated: it has ${size} bytes`;
      await expect(open()).rejects.toThrow(message);
      const stopped = await (name === 'log' ? openStoppedLogs : openStoppedState)(path);
      await stopped.close();
      expect(stopped.damage).toEqual([expect.stringContaining(message)]);
      expect(statSync(file()).size).toBe(size);
    },
  );

  test.each<[string, (backup: string) => void]>([
    ['was deleted', () => rmSync(path, { recursive: true })],
    ['was moved', () => renameSync(path, `${path}.old`)],
    ['was replaced', (backup) => renameSync(backup, file())],
    ['was truncated', () => truncateSync(file(), 8192)],
    [
      name === 'log' ? 'was overwritten' : 'was truncated or zeroed',
      () => writeFileSync(file(), readFileSync(file()).fill(0, 8192), { flag: 'r+' }),
    ],
    ['was overwritten', (backup) => writeFileSync(file(), readFileSync(backup), { flag: 'r+' })],
  ])('accepts no commit after it %s', async (change, inject) => {
    const directory = await established();
    const backup = join(temporary.path, 'backup');
    copyFileSync(file(), backup);
    expect(await commit(directory)).toBeUndefined();
    expect(directory.health.fileFault()).toBeUndefined();
    inject(backup);
    const pending = commit(directory);
    // Without its folder, a flush is repeated until the file fault stops the store.
    if (name === 'log' || existsSync(path))
      expect((await pending)?.message).toContain(`${fileName} ${change}`);
    expect(directory.health.fileFault()).toMatch(new RegExp(`${change}.*put them back.*has a quorum.*empty`));
    await directory.close();
    expect(await pending).toBeInstanceOf(Error);
  });

  test('accepts no commit after it was replaced by an up-to-date copy', async () => {
    const directory = await established();
    onTestFinished(() => directory.close());
    expect(await commit(directory)).toBeUndefined();
    copyFileSync(file(), `${file()}.copy`);
    renameSync(`${file()}.copy`, file());
    expect((await commit(directory))?.message).toContain(`${fileName} was replaced`);
  });

  test('accepts commits while its path cannot be checked, and still detects a change', async () => {
    const directory = await established();
    onTestFinished(() => directory.close());
    const { health } = directory;
    expect(await commit(directory)).toBeUndefined();
    renameSync(file(), `${file()}.real`);
    symlinkSync(file(), file());
    expect(await commit(directory)).toBeUndefined();
    expect(health.fileFault()).toBeUndefined();
    expect(health.checkError()).toMatchObject({ code: 'ELOOP' });

    renameSync(`${file()}.real`, file());
    expect([health.fileFault(), health.checkError()]).toEqual([undefined, undefined]);

    renameSync(file(), `${file()}.real`);
    symlinkSync(file(), file());
    truncateSync(`${file()}.real`, 4096);
    expect(health.fileFault()).toContain(`${fileName} was truncated`);
  });
});

test.each<[string, (file: string) => void]>([
  ['was deleted', (file) => rmSync(file)],
  // Byte 18 is the kind of the first meta page.
  ['is corrupt', (file) => writeFileSync(file, readFileSync(file).fill(0, 18, 19), { flag: 'r+' })],
])('close completes with stopped timers if the catalog file %s', async (problem, inject) => {
  const directory = await openDataDirectory(path, { storeId: 's1' }, { timers: new VirtualTime() });
  await directory.establish('c-1');
  const commit = (): Promise<Error | undefined> =>
    new Promise((resolve) => {
      directory.stateStore.put(Uint8Array.of(1), Uint8Array.of(2));
      directory.stateStore.commit(resolve);
    });
  await commit();
  const pending = commit();
  inject(join(path, 'state/tables/data.mdb'));
  await directory.close();
  expect((await pending)?.message).toContain(problem);
});

test('a missing or invalid identity file is a warning until it is restored', async () => {
  const directory = await established();
  const file = join(path, 'identity.json');
  expect(await directory.health.identityWarning()).toBeUndefined();
  renameSync(file, `${file}.old`);
  expect(await directory.health.identityWarning()).toMatch(/was deleted or moved/);
  writeFileSync(file, '{}');
  expect(await directory.health.identityWarning()).toMatch(/is invalid/);
  rmSync(file);
  symlinkSync(file, file);
  await expect(directory.health.identityWarning()).rejects.toThrow('ELOOP');
  renameSync(`${file}.old`, file);
  expect(await directory.health.identityWarning()).toBeUndefined();
  writeFileSync(file, '{}');
  expect(await directory.health.identityWarning()).toMatch(/is invalid/);
  await directory.close();
});

test('a short file is accepted if only free pages are missing, and refused if a value is', async () => {
  const key = (at: number): Uint8Array => Uint8Array.of(1, at >> 8, at & 255);
  const large = Buffer.alloc(1_000_000, 0xab);
  const writer = new LmdbEnvironment(path);
  const table = writer.table('records');
  const rewrite = async (): Promise<void> => {
    for (let round = 0; round < 6; round++) {
      await writer.batch(() => {
        for (let at = 1; at <= 500; at++) table.put(key(at), new Uint8Array(100));
      });
    }
  };
  await rewrite();
  await writer.batch(() => table.put(key(0), large));
  await writer.batch(() => table.put(key(501), Buffer.alloc(2_000_000, 1)));
  await writer.batch(() => table.remove(key(501)));
  await rewrite();
  await writer.close();

  const file = join(path, 'data.mdb');
  const valueEnd = readFileSync(file).indexOf(large) + large.length;
  truncateSync(file, valueEnd + 1_000_000);
  const reader = new LmdbEnvironment(path);
  expect(reader.usedBytes()).toBeGreaterThan(statSync(file).size);
  expect([...reader.table('records').getRange()]).toHaveLength(501);
  await reader.close();
  truncateSync(file, valueEnd - 1);
  expect(() => checkFileLength(file)).toThrow(/is truncated/);
});

test('the log accepts no commit after only its unused end was truncated', async () => {
  const directory = await established();
  onTestFinished(() => directory.close());
  const file = join(path, 'wal/0000000001.wal');
  truncateSync(file, statSync(file).size - 1);
  expect((await commitToLog(directory))?.message).toContain('was truncated');
});
