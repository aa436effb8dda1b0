import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CorruptionError, must, Xxh64 } from '@flotilla/base';
import type { LogReader } from '@flotilla/ports';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type DataDirectory, openDataDirectory } from '../datadir/data-directory.ts';
import { readDataDirectory } from '../datadir/read-directory.ts';
import { openStoppedLogs } from '../datadir/stopped-directory.ts';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import {
  changeValues,
  flipped,
  realTimers,
  type TemporaryDirectory,
  temporaryDirectory,
} from '../lmdb/test-harness.ts';
import { rewriteAsLmdb } from '../testing/lmdb/directory.ts';
import { LogWriter } from '../wal/log-writer.ts';
import { allEntries, commit, entriesOf, flipBit, replicaOf, storedBatch } from '../wal/test-harness.ts';
import { GROUP_KEY_BYTES } from './log/format.ts';

const group = { gid: 3, incarnation: 9 };
const other = { gid: 4, incarnation: 9 };
const removed = { gid: 5, incarnation: 1 };
/** Offset from the third byte of a group's key to the kind byte of its value. */
const KEY_TO_KIND = 19;
/** Offset of the group's ID in a value. */
const GID_AT = 10;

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

const open = (): Promise<DataDirectory> => openDataDirectory(path, { storeId: 's1' }, { timers: realTimers });
const identityFile = (): Record<string, unknown> =>
  JSON.parse(readFileSync(join(path, 'identity.json'), 'utf8'));
const logFolders = (): string[] => ['log', 'wal'].filter((name) => existsSync(join(path, name)));

async function withDirectory<T>(use: (directory: DataDirectory) => Promise<T> | T): Promise<T> {
  const directory = await open();
  try {
    return await use(directory);
  } finally {
    await directory.close();
  }
}

/** Two groups with the runs 1..4, 5..8 and 9..9, and a tombstone. */
function fill(): Promise<void> {
  return withDirectory(async (directory) => {
    await directory.establish('c');
    const { logStore } = directory;
    for (const name of [group, other]) {
      await commit(logStore, {
        group: name,
        replica: replicaOf(name),
        hardState: { term: 1, vote: 1, commit: 1 },
      });
      for (const entries of [entriesOf(1, 4), entriesOf(5, 8), entriesOf(9, 9)]) {
        await commit(logStore, { group: name, entries });
      }
    }
    await commit(logStore, { group: removed, replica: replicaOf(removed, { removed: true }) });
  });
}

function contents(): Promise<unknown> {
  return withDirectory(({ logStore, identity }) => ({
    identity,
    commits: logStore.transactions,
    logs: logStore
      .replicas()
      .map((record) => [record, logStore.hardState(record.group), allEntries(logStore, record.group)]),
  }));
}

test('a conversion preserves all logs, the identity and the commit count', async () => {
  await fill();
  await withDirectory(({ logStore }) =>
    commit(
      logStore,
      { group, compactTo: 2, entries: entriesOf(7, 40, 3, 200_000) },
      { group: other, compactTo: 9 },
    ),
  );
  const before = await contents();
  await rewriteAsLmdb(path);
  expect(identityFile().formatVersion).toBe(1);
  expect(logFolders()).toEqual(['log']);
  expect(isDeepStrictEqual(await contents(), before)).toBe(true);
  // A format 1 binary refuses any higher number.
  expect(identityFile()).toMatchObject({ formatVersion: 3, activeFormat: 1 });
  expect(logFolders()).toEqual(['wal']);
});

test('a log folder that links to another disk is converted', async () => {
  await fill();
  const before = await contents();
  await rewriteAsLmdb(path);
  const elsewhere = join(temporary.path, 'elsewhere');
  renameSync(join(path, 'log'), elsewhere);
  symlinkSync(elsewhere, join(path, 'log'));
  expect(await contents()).toEqual(before);
  expect(readdirSync(elsewhere)).toEqual([]);
});

test.each(['wal', 'log'])(
  'reading a directory with its log in %s/ shows what a start would',
  async (folder) => {
    await fill();
    await withDirectory(({ logStore }) =>
      commit(logStore, { group, compactTo: 2, entries: entriesOf(7, 12, 3) }),
    );
    if (folder === 'wal') flipBit(join(path, 'wal'), storedBatch(join(path, 'wal'), other, 1));
    else {
      await rewriteAsLmdb(path);
      const flip = (value: Uint8Array): Uint8Array =>
        value[GID_AT] === other.gid ? flipped(value, 8 * 70) : value;
      await changeValues(join(path, 'log'), 'runs', flip);
    }
    const view = ({ logStore }: { readonly logStore: LogReader }): unknown => {
      expect(() => logStore.span(other)).toThrow(CorruptionError);
      const terms = [13, 12, 7, 6, 3, 2, 1].map((index) => logStore.term(group, index));
      const states = [group, removed].map((name) => [logStore.hardState(name), logStore.span(name)]);
      return [logStore.replicas(), logStore.damaged(), states, terms, allEntries(logStore, group)];
    };
    const read = await readDataDirectory(path, { timers: realTimers, hasher: new Xxh64() }, view);
    expect(logFolders()).toEqual([folder]);
    expect(read).toEqual(await withDirectory(view));
  },
);

describe('after a crash', () => {
  let before: unknown;
  const saved = (name: string): string => join(temporary.path, name);
  beforeEach(async () => {
    await fill();
    before = await contents();
    cpSync(join(path, 'wal'), saved('wal'), { recursive: true });
    await rewriteAsLmdb(path);
    cpSync(join(path, 'log'), saved('log'), { recursive: true });
  });

  test('an incomplete segmented log is ignored while the identity file names the LMDB log', async () => {
    cpSync(saved('wal'), join(path, 'wal'), { recursive: true });
    writeFileSync(join(path, 'wal', '0000000001.wal'), 'partial');
    expect(await contents()).toEqual(before);
  });

  test('an outdated LMDB log is removed once the identity file names the segmented log', async () => {
    await withDirectory(({ logStore }) => commit(logStore, { group, entries: entriesOf(10, 10) }));
    const later = await contents();
    cpSync(saved('log'), join(path, 'log'), { recursive: true });
    expect(await contents()).toEqual(later);
    expect(logFolders()).toEqual(['wal']);
  });

  test('or a failed write, the LMDB log still counts', async () => {
    vi.spyOn(LogWriter.prototype, 'submit').mockImplementationOnce((work) => work.done(new Error('ENOSPC')));
    await expect(open()).rejects.toThrow(/could not be converted: Error: ENOSPC\. The data is unchanged/);
    expect([identityFile().formatVersion, logFolders()]).toEqual([1, ['log']]);
    expect(await contents()).toEqual(before);
  });
});

test('an identity file from before the conversion is refused, and the segmented log is kept', async () => {
  await fill();
  await rewriteAsLmdb(path);
  const former = readFileSync(join(path, 'identity.json'));
  await contents();
  writeFileSync(join(path, 'identity.json'), former);
  await expect(open()).rejects.toMatchObject({ problem: 'sentinel-missing' });
  expect(logFolders()).toEqual(['wal']);
});

test('a used LMDB log without an identity is refused and kept', async () => {
  await fill();
  await rewriteAsLmdb(path);
  for (const name of ['identity.json', 'state']) rmSync(join(path, name), { recursive: true });
  await expect(open()).rejects.toMatchObject({ problem: 'identity-missing' });
  expect(logFolders()).toEqual(['log']);
});

test('an uninitialized directory of format 1 keeps its incarnation', async () => {
  const incarnation = await withDirectory((directory) => directory.incarnation);
  await rewriteAsLmdb(path);
  expect([identityFile().formatVersion, logFolders()]).toEqual([1, []]);
  expect(await withDirectory((directory) => directory.incarnation)).toBe(incarnation);
});

async function expectOnlyGroupCorrupt(): Promise<void> {
  // The second open finds only what the conversion has recorded.
  await withDirectory(({ logStore }) => expect(logStore.damaged()).toEqual([group]));
  await withDirectory(async ({ logStore }) => {
    expect(() => logStore.hardState(group)).toThrow(CorruptionError);
    expect(allEntries(logStore, other)).toEqual(entriesOf(1, 9));
    await commit(logStore, { group, replica: replicaOf(group, { raftId: 2 }) });
  });
  await withDirectory(({ logStore }) => expect(logStore.damaged()).toEqual([]));
}

describe('corruption in the LMDB log', () => {
  const tamper = (table: string, change: Parameters<typeof changeValues>[2]): Promise<void> =>
    changeValues(join(path, 'log'), table, change);
  beforeEach(async () => {
    await fill();
    await rewriteAsLmdb(path);
  });

  test.each([
    ['runs', 0, 70],
    ['runs', 1, 70],
    ['runs', 2, 70],
    ['hard', 0, 30],
    ['replicas', 0, 24],
  ])('disables only the affected group: a flipped bit in table %s, value %i', async (table, which, byte) => {
    await tamper(table, (value, at) => (at === which ? flipped(value, 8 * byte) : value));
    await expectOnlyGroupCorrupt();
  });

  test.each([
    ['replicas', 0],
    ['runs', 0],
    ['runs', 1],
  ])('disables only the affected group: table %s has lost value %i', async (table, which) => {
    await tamper(table, (value, at) => (at === which ? undefined : value));
    await expectOnlyGroupCorrupt();
  });

  test('disables only the affected group: a batch whose predecessor is stale', async () => {
    const values: Uint8Array[] = [];
    await tamper('runs', (value) => {
      values.push(value);
      return value;
    });
    await withDirectory(async ({ logStore }) => {
      await commit(logStore, { group, entries: entriesOf(1, 4, 1, 3) });
      await commit(logStore, { group, entries: entriesOf(5, 5) });
    });
    await rewriteAsLmdb(path);
    await tamper('runs', (value, at) => (at === 0 ? values[0] : value));
    await expectOnlyGroupCorrupt();
  });

  test.each([
    ['replicas', 0, 0],
    ['hard', 0, 0],
    ['runs', 2, 0],
    // Moves the batch to an obsolete epoch.
    ['runs', 0, 1],
  ])('in a key of table %s also marks the group that owns the value', async (name, which, epoch) => {
    const environment = new LmdbEnvironment(join(path, 'log'));
    const table = environment.table(name);
    const { key, value } = must([...table.getRange()][which], 'a pair');
    const changed = Uint8Array.from(key);
    if (epoch === 0) changed[GROUP_KEY_BYTES - 1] = group.incarnation + 2;
    else changed[GROUP_KEY_BYTES + 3] = 0;
    await environment.batch(() => {
      table.remove(key);
      table.put(changed, value);
    });
    await environment.close();
    const phantom = { ...group, incarnation: group.incarnation + 2 };
    const corrupt = await withDirectory(({ logStore }) => logStore.damaged());
    expect(new Set(corrupt)).toEqual(new Set(epoch === 0 ? [group, phantom] : [group]));
  });

  test('is shown by inspection, which does not convert', async () => {
    await tamper('runs', (value, at) => (at === 1 ? flipped(value, 8 * 60) : at === 4 ? undefined : value));
    await tamper('replicas', (value, at) => (at === 2 ? flipped(value, 8 * 30) : value));
    const stopped = await openStoppedLogs(path);
    const logs = [...stopped.logs()].map((log) => [
      ...log.damage,
      ...Array.from(log.runs(), (batch) => batch.damage),
    ]);
    await stopped.close();
    const mismatch = expect.stringContaining('the checksum does not match');
    expect(logs).toEqual([
      [undefined, mismatch, undefined],
      [undefined, 'entries from 9 on: the preceding entries end at 4'],
      [mismatch],
    ]);
    expect(logFolders()).toEqual(['log']);
  });
});

test.each([
  ['half a page of hard states', 2, (page: Buffer) => page.fill(0, 2048)],
  ['half a page of entries', 3, (page: Buffer) => page.fill(0, 2048)],
  // Group 150 becomes 32,918, which is out of order.
  ['the order of keys', 2, (page: Buffer, at: number) => page.writeUInt8(0x80, at - KEY_TO_KIND)],
])(
  'an LMDB log that lost %s is refused, because the affected groups are unknown',
  async (_what, kind, corrupt) => {
    const directory = await open();
    await directory.establish('c');
    const writes = Array.from({ length: 300 }, (_, at) => {
      const name = { gid: at + 1, incarnation: 1 };
      const entry = { index: 1, term: 1, kind: 0 as const, data: new Uint8Array(20) };
      const hardState = { term: 1, vote: 1, commit: 1 };
      return { group: name, replica: replicaOf(name), hardState, entries: [entry] };
    });
    await new Promise((resolve) => directory.logStore.commit(writes, resolve));
    await directory.close();
    await rewriteAsLmdb(path);

    const file = join(path, 'log', 'data.mdb');
    const bytes = readFileSync(file);
    // The value header with this kind and group 150; see `lmdb-log/format.ts`.
    const at = bytes.lastIndexOf(Uint8Array.of(1, kind, 150, 0, 0, 0, 1, 0, 0, 0));
    const page = at - (at % 4096);
    corrupt(bytes.subarray(page, page + 4096), at - page);
    writeFileSync(file, bytes);
    await expect(open()).rejects.toThrow(
      /log cannot be opened: .*\. Check the disk.*has a quorum.*move the directory away/,
    );
    expect(readFileSync(file).equals(bytes)).toBe(true);
  },
);
