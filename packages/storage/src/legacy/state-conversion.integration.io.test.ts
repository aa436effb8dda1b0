import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { CorruptionError, must } from '@flotilla/base';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { readIdentity, writeIdentity } from '../datadir/identity.ts';
import { contentsOf, digestOf, filesOf, fill, keyOf, withDirectory } from '../datadir/test-harness.ts';
import { changeValues, flipped, type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { rewriteAsLmdb } from '../testing/lmdb/directory.ts';

vi.mock(import('node:fs/promises'), { spy: true });

let temporary: TemporaryDirectory;
let path: string;
beforeEach(() => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
});
afterEach(() => {
  vi.restoreAllMocks();
  temporary.remove();
});

const start = (): Promise<void> => withDirectory(path, () => {});
const forms = (): string[] => ['data.mdb', 'tables'].filter((name) => existsSync(join(path, 'state', name)));
/** What the released versions compare with the newest format that they support. */
const formatVersion = (): unknown =>
  JSON.parse(readFileSync(join(path, 'identity.json'), 'utf8')).formatVersion;

function changeFile(name: string, change: (bytes: Buffer) => void): void {
  const bytes = readFileSync(join(path, name));
  change(bytes);
  writeFileSync(join(path, name), bytes);
}

test.each([1, 2])('a state of format %i is converted, with progress', async (format) => {
  await fill(path, format, 1_400);
  const before = await contentsOf(path);
  const records = 3 * 1_400 - 2;
  await rewriteAsLmdb(path);
  expect([formatVersion(), forms(), await contentsOf(path)]).toEqual([format, ['data.mdb'], before]);

  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 5_000));
  const log = vi.fn();
  await withDirectory(path, () => {}, { log: { log } });
  expect(log.mock.calls.filter(([, event]) => event.startsWith('state-conver'))).toEqual([
    ['info', 'state-conversion-started', { total: records }],
    ['info', 'state-conversion-progress', { records: expect.any(Number), total: records }],
    ['info', 'state-converted', { records, corrupt: 0 }],
  ]);
  expect([formatVersion(), forms(), await contentsOf(path)]).toEqual([3, ['tables'], before]);
});

test.each(['blank', 'establishing'] as const)('a directory that is %s is converted', async (state) => {
  const incarnation = await withDirectory(path, (directory) => directory.incarnation);
  const { identity } = must(await readIdentity(path), 'an identity');
  await writeIdentity(path, { identity: { ...identity, clusterId: state === 'blank' ? '' : 'c' }, state });
  await rewriteAsLmdb(path);
  expect([formatVersion(), forms()]).toEqual([1, []]);
  // The earlier version has started on it, and has created an empty state file.
  mkdirSync(join(path, 'state'), { recursive: true });
  await changeValues(join(path, 'state'), 'records', (value) => value);
  await withDirectory(path, async (directory) => {
    expect(directory.identity?.clusterId).toBe(state === 'blank' ? undefined : 'c');
    if (state === 'blank') await directory.establish('c');
  });
  expect(await withDirectory(path, (directory) => directory.identity?.incarnation)).toBe(incarnation);
  expect([formatVersion(), forms()]).toEqual([3, ['tables']]);
});

test.each([
  ['initialization', { state: 'blank' }, 'identity-missing'],
  ['the first commit', { state: 'establishing' }, 'identity-missing'],
  ['the conversion', { state: 'established', hasLmdbState: true }, 'sentinel-missing'],
] as const)(
  'an identity file from before %s is refused, and no data is removed',
  async (_, fields, problem) => {
    await fill(path, 2, 10);
    const { identity } = must(await readIdentity(path), 'an identity');
    await writeIdentity(path, { identity, ...fields });
    const before = filesOf(path);
    await expect(start()).rejects.toMatchObject({ problem });
    expect(filesOf(path)).toEqual(before);
  },
);

test('tables that an interrupted conversion left are not used after the earlier version has run', async () => {
  await fill(path, 2, 10);
  const saved = join(temporary.path, 'tables');
  cpSync(join(path, 'state/tables'), saved, { recursive: true });
  await rewriteAsLmdb(path);
  cpSync(saved, join(path, 'state/tables'), { recursive: true });
  await changeValues(join(path, 'state'), 'records', (value, at) => (at === 0 ? undefined : value));
  expect(await withDirectory(path, ({ stateStore }) => stateStore.get(keyOf(1, 0)))).toBeUndefined();
});

test('a conversion that cannot replace the identity file removes its copy', async () => {
  await fill(path, 2, 10);
  await rewriteAsLmdb(path);
  const before = filesOf(path);
  // Writes to /dev/full fail with ENOSPC.
  symlinkSync('/dev/full', join(path, 'identity.json.tmp'));
  await expect(start()).rejects.toThrow(/could not be converted: .*ENOSPC.*The data is unchanged/);
  rmSync(join(path, 'identity.json.tmp'), { force: true });
  expect(filesOf(path)).toEqual(before);
});

test('a conversion on a full disk does not let LMDB create a file', async () => {
  await fill(path, 2, 10);
  await rewriteAsLmdb(path);
  const before = filesOf(path);
  const full = Object.assign(await statfs(path), { bavail: 2 });
  vi.mocked(statfs).mockResolvedValueOnce(full);
  await expect(start()).rejects.toThrow(/could not be converted: Error: the disk is full/);
  expect(filesOf(path)).toEqual(before);
});

describe('corruption in the state file', () => {
  let intact: string[];
  const digests = (replicas: readonly number[]): Promise<string[]> =>
    withDirectory(path, ({ stateStore }) =>
      replicas.map((replica) =>
        digestOf(stateStore, keyOf(replica, 0), keyOf(replica + 1, 0).subarray(0, 16)),
      ),
    );
  const flipValue = (which: number): Promise<void> =>
    changeValues(join(path, 'state'), 'records', (value, at) => (at === which ? flipped(value, 3) : value));
  beforeEach(async () => {
    await fill(path, 2, 10);
    intact = await digests([1, 3]);
    await rewriteAsLmdb(path);
  });

  test.each<[string, number, () => unknown]>([
    ['the first value of a replica', 0, () => flipValue(9)],
    ['the last value of a replica', 9, () => flipValue(17)],
    [
      'a key that now names another replica',
      3,
      () => changeFile('state/data.mdb', (bytes) => bytes.writeUInt8(3, bytes.indexOf(keyOf(2, 3)) + 3)),
    ],
  ])('in %s fails the reads of only that replica, until it is released', async (_, at, corrupt) => {
    await corrupt();
    const log = vi.fn();
    await withDirectory(path, () => {}, { log: { log } });
    expect(log).toHaveBeenCalledWith('warn', 'state-converted', { records: 27, corrupt: 1 });
    expect(await digests([1, 3])).toEqual(intact);
    await expect(digests([2])).rejects.toThrow(CorruptionError);

    await withDirectory(path, ({ stateStore }) => {
      expect(() => stateStore.get(keyOf(2, at))).toThrow(CorruptionError);
      stateStore.release(keyOf(2, 0).subarray(0, 16), keyOf(3, 0).subarray(0, 4));
    });
    expect(await digests([1, 3])).toEqual(intact);
    expect(await digests([2])).toEqual([expect.stringMatching(/^0 records/)]);
  });

  test('in a page is refused, because the affected replicas are unknown', async () => {
    changeFile('state/data.mdb', (bytes) => {
      const at = bytes.indexOf(keyOf(2, 5));
      bytes.fill(0, at - (at % 4096), at - (at % 4096) + 24);
    });
    const before = filesOf(path);
    await expect(start()).rejects.toThrow(/could not be converted: .*page \d+.*move the directory away/);
    expect(filesOf(path)).toEqual(before);
  });
});
