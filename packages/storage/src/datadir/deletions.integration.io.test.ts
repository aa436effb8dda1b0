import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { breakFileBlocks, repairDisk } from '../testing/bad-blocks.ts';
import { rewriteAsLmdb } from '../testing/lmdb/directory.ts';
import { BLOCK_BYTES } from '../wal/frame.ts';
import { contentsOf, filesOf, fill, keyOf, withDirectory } from './test-harness.ts';

const CATALOG = 'state/tables/data.mdb';

let temporary: TemporaryDirectory;
let path: string;
let elsewhere: string;
beforeEach(async () => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
  elsewhere = join(temporary.path, 'elsewhere');
  await fill(path, 1, 10);
});
afterEach(() => {
  repairDisk();
  temporary.remove();
});

const start = (): Promise<void> => withDirectory(path, () => {});

function writeAndMerge(directory: string, value: Uint8Array): Promise<void> {
  return withDirectory(directory, async ({ stateStore }) => {
    stateStore.put(keyOf(2, 5), value);
    await new Promise((resolve) => stateStore.commit(resolve, 'soon'));
    await new Promise<void>((resolve) => stateStore.mergeAll(resolve));
  });
}

async function expectRefusal(problem: string): Promise<void> {
  const before = filesOf(path);
  await expect(start()).rejects.toMatchObject({ problem });
  expect(filesOf(path)).toEqual(before);
}

test.each([
  ['is older', 0],
  ['belongs to a clone that has written more', 4],
])('a catalog that %s removes no table', async (_, cloneWrites) => {
  cpSync(path, elsewhere, { recursive: true });
  for (let at = 0; at < cloneWrites; at++) await writeAndMerge(elsewhere, Uint8Array.of(at));
  await writeAndMerge(path, Uint8Array.of(9));
  cpSync(join(elsewhere, CATALOG), join(path, CATALOG));
  await expectRefusal('unreadable');
});

test('tables are kept when nothing else is left of a directory', async () => {
  for (const name of ['identity.json', 'wal', CATALOG]) rmSync(join(path, name), { recursive: true });
  await expectRefusal('identity-missing');
});

test('a log that cannot be listed is not replaced by an empty one', async () => {
  for (const name of ['identity.json', 'state']) rmSync(join(path, name), { recursive: true });
  renameSync(join(path, 'wal'), elsewhere);
  symlinkSync('wal', join(path, 'wal'));
  await expect(start()).rejects.toThrow('ELOOP');
});

test('an unreadable catalog removes no table', async () => {
  const before = filesOf(path);
  breakFileBlocks(join(path, CATALOG), 1);
  await expect(start()).rejects.toMatchObject({ problem: 'unreadable' });
  repairDisk();
  expect(filesOf(path)).toEqual(before);
});

test.each([
  ['wal', 'after'],
  ['state', 'after'],
  ['state/tables', 'after'],
  ['log', 'before'],
  ['state', 'before'],
])('a missing mount at %s %s the conversion loses nothing', async (name, when) => {
  const before = await contentsOf(path);
  if (when === 'before') await rewriteAsLmdb(path);
  renameSync(join(path, name), elsewhere);
  mkdirSync(join(path, name));
  await expect(start()).rejects.toMatchObject({ problem: 'sentinel-missing' });
  renameSync(elsewhere, join(path, name));
  await start();
  expect(await contentsOf(path)).toEqual(before);
});

test.each([1971, 2037])('files dated %i are kept', async (year) => {
  const before = await contentsOf(path);
  const date = new Date(year, 0);
  for (const name of readdirSync(path, { recursive: true, encoding: 'utf8' }))
    utimesSync(join(path, name), date, date);
  await start();
  expect(await contentsOf(path)).toEqual(before);
});

test('a read error ends the conversion of the state, and the next one is complete', async () => {
  const value = new Uint8Array(8 * BLOCK_BYTES).fill(0xab);
  await writeAndMerge(path, value);
  const before = await contentsOf(path);
  await rewriteAsLmdb(path);
  const file = join(path, 'state/data.mdb');
  breakFileBlocks(file, Math.floor(readFileSync(file).indexOf(value) / BLOCK_BYTES) + 2);
  await expect(start()).rejects.toThrow(/could not be converted.*The data is unchanged. Check the disk/);
  repairDisk();
  await start();
  expect(await contentsOf(path)).toEqual(before);
});
