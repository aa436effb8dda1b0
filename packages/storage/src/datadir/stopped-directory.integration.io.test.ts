import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  changeValues,
  flipped,
  realTimers,
  type TemporaryDirectory,
  temporaryDirectory,
} from '../lmdb/test-harness.ts';
import type { StoredEntryBatch } from '../stored-log.ts';
import { rewriteAsLmdb } from '../testing/lmdb/directory.ts';
import { changeSegment, flipBit, storedBatch } from '../wal/test-harness.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import { DataDirectoryError } from './errors.ts';
import {
  openStoppedLogs,
  openStoppedState,
  type StoppedState,
  type StoppedStore,
} from './stopped-directory.ts';

const group = { gid: 3, incarnation: 9 };
const other = { gid: 4, incarnation: 9 };
const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(() => directory.remove());

function entriesOf(from: number, to: number) {
  return Array.from({ length: to - from + 1 }, (_, at) => {
    return { index: from + at, term: 1, kind: 0 as const, data: new Uint8Array(20).fill(from + at) };
  });
}

function open(): Promise<DataDirectory> {
  return openDataDirectory(directory.path, { storeId: 's1' }, { timers: realTimers });
}

/** Two groups with three runs each, the first of which is partly compacted, and some state. */
async function fill(): Promise<void> {
  const data = await open();
  await data.establish('c');
  const { logStore, stateStore } = data;
  const commit = (write: Parameters<typeof logStore.commit>[0][number]): Promise<unknown> =>
    new Promise((resolve) => logStore.commit([write], resolve));
  for (const name of [group, other]) {
    const start = { index: 0, term: 0, confState };
    const replica = { group: name, raftId: 1, generation: 1, start, removed: false };
    await commit({ group: name, replica, hardState: { term: 1, vote: 1, commit: 8 } });
    for (const [from, to] of [
      [1, 4],
      [5, 8],
      [9, 9],
    ] as const) {
      await commit({ group: name, entries: entriesOf(from, to) });
    }
  }
  await commit({ group, compactTo: 2 });
  for (let at = 0; at < 2_000; at++) stateStore.put(stateKey(at), new Uint8Array(100).fill(at));
  await new Promise<unknown>((resolve) => stateStore.commit(resolve));
  await data.close();
}

function stateKey(at: number): Uint8Array {
  return Uint8Array.of(1, at >> 8, at & 255);
}

/** Every file with its size, time and a digest of its bytes. */
function fileDigests(): unknown {
  const names = readdirSync(directory.path, { recursive: true, encoding: 'utf8' }).sort();
  return names.map((name) => {
    const path = join(directory.path, name);
    const { size, mtimeMs } = statSync(path);
    return [
      name,
      size,
      mtimeMs,
      statSync(path).isFile() ? createHash('sha256').update(readFileSync(path)).digest('hex') : '',
    ];
  });
}

/** Inspects the directory and asserts that it is unchanged. */
async function inspect<S extends StoppedStore, T>(
  open: (path: string) => Promise<S>,
  see: (stopped: S) => T,
): Promise<T> {
  const before = fileDigests();
  const stopped = await open(directory.path);
  const seen = see(stopped);
  await stopped.close();
  expect(fileDigests()).toEqual(before);
  return seen;
}

function summarize(runs: Iterable<StoredEntryBatch>): unknown[] {
  return [...runs].map(({ first, entries, damage }) => [first, entries.length, damage]);
}

function countState(stopped: StoppedState): { readonly intact: number; readonly corrupt: number } {
  const count = { intact: 0, corrupt: 0 };
  const state = stopped.view(() => count.corrupt++);
  state.scan(new Uint8Array(0), undefined, () => ++count.intact > 0);
  return count;
}

test('inspection shows the identity, logs and state of a stopped store without modifying it', async () => {
  await fill();
  await inspect(openStoppedLogs, (stopped) => {
    expect(stopped.identity).toMatchObject({ clusterId: 'c', storeId: 's1' });
    expect(stopped.damage).toEqual([]);
    const [first, second, ...more] = [...stopped.logs()];
    expect(more).toEqual([]);
    expect(first).toMatchObject({ group, hardState: { term: 1, vote: 1, commit: 8 }, damage: [] });
    expect(first?.record?.start).toMatchObject({ index: 2, term: 1 });
    expect(summarize(first?.runs() ?? [])).toEqual([
      [1, 4, undefined],
      [5, 4, undefined],
      [9, 1, undefined],
    ]);
    expect([...stopped.logs(4)]).toMatchObject([{ group: other }]);
    expect([...(second?.runs() ?? [])].flatMap(({ entries }) => entries)).toEqual(entriesOf(1, 9));
  });
  await inspect(openStoppedState, (stopped) => {
    expect(stopped.damage).toEqual([]);
    expect(countState(stopped)).toEqual({ intact: 2_000, corrupt: 0 });
    const state = stopped.view(() => {});
    expect(state.get(stateKey(700))).toEqual(new Uint8Array(100).fill(700));
    expect(state.get(stateKey(2_000))).toBeUndefined();
    const backwards: Uint8Array[] = [];
    state.scan(new Uint8Array(0), stateKey(5), (key) => backwards.push(key.slice()) < 2, { reverse: true });
    expect(backwards).toEqual([stateKey(4), stateKey(3)]);
  });
});

describe('inspection of a corrupt directory shows', () => {
  beforeEach(fill);

  test('the entries after a corrupt or lost run', async () => {
    const log = join(directory.path, 'wal');
    flipBit(log, storedBatch(log, group, 1));
    const { offset } = storedBatch(log, other, 1);
    changeSegment(log, 1, (file) => file.fill(0, offset - (offset % 4096), offset - (offset % 4096) + 4096));
    await inspect(openStoppedLogs, (stopped) => {
      expect(stopped.damage).toEqual([expect.stringMatching(/0000000001\.wal has no valid frame before/)]);
      const [first, second] = [...stopped.logs()];
      expect(summarize(first?.runs() ?? [])).toEqual([
        [1, 4, undefined],
        [5, 0, expect.stringContaining('the checksum does not match')],
        [9, 1, undefined],
      ]);
      expect(summarize(second?.runs() ?? [])).toEqual([
        [1, 4, undefined],
        [9, 1, 'entries from 9 on: the preceding entries end at 4'],
      ]);
    });
  });

  test('the entries of a group whose replica record is lost', async () => {
    const log = join(directory.path, 'wal');
    const { offset } = storedBatch(log, other, 0);
    changeSegment(log, 1, (file) => file.fill(0, offset - (offset % 4096) - 4096, offset - (offset % 4096)));
    await inspect(openStoppedLogs, (stopped) => {
      const [second] = [...stopped.logs(other.gid)];
      expect(second?.damage).toEqual([
        expect.stringContaining('there is no replica record: a write was lost'),
      ]);
      expect(summarize(second?.runs() ?? [])).toHaveLength(3);
    });
  });

  test('the values next to a corrupt one in an LMDB state', async () => {
    await rewriteAsLmdb(directory.path);
    await changeValues(join(directory.path, 'state'), 'records', (value, at) =>
      at === 7 ? flipped(value, 8 * 60) : value,
    );
    expect(await inspect(openStoppedState, countState)).toEqual({ intact: 1_999, corrupt: 1 });
  });

  test('the state if the log is missing or invalid', async () => {
    const log = join(directory.path, 'wal');
    writeFileSync(join(log, '0000000001.wal'), new Uint8Array(100_000).fill(7));
    await inspect(openStoppedLogs, (stopped) => {
      expect(stopped.damage).toEqual([expect.stringMatching(/0000000001\.wal has no valid header/)]);
      expect([...stopped.logs()]).toEqual([]);
    });
    expect(await inspect(openStoppedState, countState)).toEqual({ intact: 2_000, corrupt: 0 });
    rmSync(log, { recursive: true });
    const { damage } = await inspect(openStoppedLogs, (stopped) => stopped);
    expect(damage).toEqual([expect.stringMatching(/its file was lost, zeroed or replaced/)]);
    expect(await inspect(openStoppedState, countState)).toEqual({ intact: 2_000, corrupt: 0 });
  });

  test('a truncation of an LMDB state before any record is read', async () => {
    await rewriteAsLmdb(directory.path);
    truncateSync(join(directory.path, 'state', 'data.mdb'), 20 * 4096);
    const { damage } = await inspect(openStoppedState, (stopped) => stopped);
    expect(damage).toEqual([expect.stringMatching(/data\.mdb is truncated: it has 81920 bytes/)]);
  });

  test('that a corrupt page of an LMDB state hides values', async () => {
    await rewriteAsLmdb(directory.path);
    const path = join(directory.path, 'state', 'data.mdb');
    const bytes = readFileSync(path);
    // The leaf with that key, wherever LMDB has put it.
    const at = bytes.lastIndexOf(stateKey(1_000));
    bytes.fill(0xa5, at - (at % 4096), at - (at % 4096) + 4096);
    writeFileSync(path, bytes);
    await inspect(openStoppedState, (stopped) => {
      const { intact, corrupt } = countState(stopped);
      expect(intact).toBeLessThan(2_000);
      expect(corrupt).toBe(1);
      expect(stopped.view(() => {}).get(stateKey(3))).toEqual(new Uint8Array(100).fill(3));
    });
  });

  test('the logs if the identity file is corrupt', async () => {
    writeFileSync(join(directory.path, 'identity.json'), '{}');
    await inspect(openStoppedLogs, (stopped) => {
      expect(stopped.identity).toBeUndefined();
      expect(stopped.damage[0]).toContain('its checksum does not match its content');
      expect([...stopped.logs()]).toHaveLength(2);
    });
  });
});

test('a directory in use is refused, and so is one without a store; neither changes', async () => {
  const refusal = async (path = directory.path): Promise<DataDirectoryError> => {
    const error = await openStoppedLogs(path).catch((error: unknown) => error);
    expect(error).toBeInstanceOf(DataDirectoryError);
    return error as DataDirectoryError;
  };
  const blank = await refusal();
  expect(blank.problem).toBe('no-store');
  expect(readdirSync(directory.path)).toEqual([]);

  expect((await refusal(import.meta.filename)).problem).toBe('no-store');

  const running = await open();
  const { problem, message } = await refusal();
  expect(problem).toBe('in-use');
  expect(message).toContain(`already in use by pid ${process.pid}. The files of a running store change`);
  await running.close();

  const stopped = await openStoppedLogs(directory.path);
  await expect(open()).rejects.toMatchObject({ problem: 'in-use' });
  await stopped.close();
});
