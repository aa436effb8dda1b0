import { existsSync, statfsSync, statSync, write, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { reserveLimits } from '../limits.ts';
import { pause, realTimers, type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { bytes } from '../lsm/test-harness.ts';
import { BLOCK_BYTES } from '../wal/frame.ts';
import { SegmentFiles } from '../wal/segment-files.ts';
import { allEntries, commit, entriesOf, openLog, replicaOf } from '../wal/test-harness.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import { DiskReserve } from './disk-reserve.ts';

vi.mock(import('node:fs'), async (original) => {
  const real = await original();
  const mocks = {
    write: vi.fn(real.write),
    writeSync: vi.fn(real.writeSync),
    statfsSync: vi.fn(real.statfsSync),
  };
  const statfs = (path: string, done: (error: Error | null, stats?: unknown) => void) =>
    real.statfs(path, (error) => done(error, real.existsSync(path) && mocks.statfsSync(path)));
  return { ...real, ...mocks, statfs } as unknown as typeof real;
});
const real = await vi.importActual<typeof import('node:fs')>('node:fs');

const MIB = 1024 * 1024;
const group = { gid: 1, incarnation: 1 };
const noSpace = Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });

let temporary: TemporaryDirectory;
let reservePath: string;
beforeEach(() => {
  temporary = temporaryDirectory();
  reservePath = join(temporary.path, 'reserve');
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.resetAllMocks();
  temporary.remove();
});

const reserveBytes = (): number => statSync(reservePath, { throwIfNoEntry: false })?.size ?? 0;

/** The volume has this much space for the reserve file and free space together. */
function limitVolume(usableBytes: number): void {
  vi.mocked(statfsSync).mockImplementation(
    () => ({ type: 0, bsize: 1, blocks: 1e12, bavail: Math.max(0, usableBytes - reserveBytes()) }) as never,
  );
}

/** Writes of the log store half of their bytes and fail, for as long as `isFull` returns true. */
function failLogWrites(isFull: () => boolean, failure: Error = noSpace): void {
  vi.mocked(write).mockImplementation((...given: unknown[]) => {
    const [fd, frame, from, count, offset, done] = given as [
      number,
      Uint8Array,
      number,
      number,
      number,
      () => void,
    ];
    if (!isFull()) return real.write(fd, frame, from, count, offset, done);
    real.writeSync(fd, frame, from, count / 2, offset);
    setImmediate(() => (done as (cause: Error) => void)(failure));
  });
}

async function open(): Promise<DataDirectory> {
  const directory = await openDataDirectory(temporary.path, { storeId: 's1' }, { timers: realTimers });
  if (directory.identity === undefined) {
    await directory.establish('cluster');
    await commit(directory.logStore, { group, replica: replicaOf(group) });
  }
  return directory;
}

function put({ stateStore }: DataDirectory, key: string): Promise<Error | undefined> {
  stateStore.put(bytes(key), bytes('value'));
  return new Promise((resolve) => stateStore.commit(resolve, 'soon'));
}

async function storedEntries(): Promise<unknown> {
  const directory = await open();
  const entries = allEntries(directory.logStore, group);
  await directory.close();
  return entries;
}

test('the reserve file follows the size of the state, and does not change the free space', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  limitVolume(1_000 * MIB);
  const reserve = new DiskReserve(temporary.path);
  let stateBytes = 0;
  reserve.start(
    () => stateBytes,
    () => {},
  );
  const sizeAfter = async (seconds: number): Promise<number> => {
    for (let second = 0; second < seconds; second++) {
      vi.advanceTimersByTime(1_000);
      await reserve.settled();
    }
    return reserveBytes() / MIB;
  };
  expect(existsSync(reservePath)).toBe(false);
  expect(await sizeAfter(2)).toBe(2);
  stateBytes = 4 * MIB;
  expect([await sizeAfter(1), await sizeAfter(3)]).toEqual([6, 10]);
  expect(statSync(reservePath).blocks * 512).toBeGreaterThanOrEqual(10 * MIB);
  expect(reserve.freeBytes()).toBe(1_000 * MIB - reserveLimits.bytesMax);
  stateBytes = 0;
  expect(await sizeAfter(1)).toBe(2);
  stateBytes = 1e12;
  limitVolume(100 * MIB);
  expect(await sizeAfter(3)).toBe(2);
  reserve.close();
});

test('tables take what they need from the reserve, but not its last bytes', () => {
  writeFileSync(reservePath, new Uint8Array(8 * MIB));
  limitVolume(8 * MIB);
  const reserve = new DiskReserve(temporary.path);
  expect([reserve.provide(2 * MIB), reserveBytes()]).toEqual([true, 6 * MIB - reserveLimits.slackBytes]);
  expect([reserve.provide(8 * MIB), reserveBytes()]).toEqual([false, reserveLimits.lastBytes]);
  expect([reserve.freeBytes(), reserve.isExhausted()]).toEqual([0, false]);
  reserve.close();
});

test('a log commit on a full disk takes a little of the reserve', async () => {
  const directory = await open();
  writeFileSync(reservePath, new Uint8Array(2 * MIB));
  failLogWrites(() => reserveBytes() === 2 * MIB);
  await commit(directory.logStore, { group, entries: entriesOf(1, 3, 1, 5_000) });
  expect(reserveBytes()).toBeGreaterThan(1.9 * MIB);
  await directory.close();
  expect(await storedEntries()).toEqual(entriesOf(1, 3, 1, 5_000));
});

test('without a reserve, log commits wait for space and then complete in order', async () => {
  const directory = await open();
  let isFull = true;
  failLogWrites(() => isFull);
  const done: number[] = [];
  const commits = [1, 2].map((index) =>
    commit(directory.logStore, { group, entries: entriesOf(index, index, 1, 9_000) }).then(() =>
      done.push(index),
    ),
  );
  await vi.waitUntil(() => vi.mocked(write).mock.calls.length > 4, 10_000);
  expect([done, directory.disk.isExhausted?.(), directory.disk.freeBytes()]).toEqual([[], true, 0]);
  expect(directory.health.fileFault()).toBeUndefined();
  isFull = false;
  await Promise.all(commits);
  expect([done, directory.disk.isExhausted?.()]).toEqual([[1, 2], false]);
  await directory.close();
  expect(await storedEntries()).toEqual(entriesOf(1, 2, 1, 9_000));
});

test('closing fails a log commit that waits for space', async () => {
  const directory = await open();
  failLogWrites(() => true);
  const failed = expect(commit(directory.logStore, { group, entries: entriesOf(1, 1) })).rejects.toThrow(
    'ENOSPC',
  );
  await vi.waitUntil(() => directory.disk.isExhausted?.(), 10_000);
  await directory.close();
  await failed;
  vi.mocked(write).mockReset();
  expect(await storedEntries()).toEqual([]);
});

test('any other failure of a log write is final', async () => {
  const directory = await open();
  writeFileSync(reservePath, new Uint8Array(2 * MIB));
  failLogWrites(() => true, Object.assign(new Error('EIO'), { code: 'EIO' }));
  await expect(commit(directory.logStore, { group, entries: entriesOf(1, 1) })).rejects.toThrow('EIO');
  expect(reserveBytes()).toBe(2 * MIB);
  await directory.close();
});

test('a log that has outgrown its segment waits for the space of the next one', async () => {
  const space = new DiskReserve(temporary.path);
  const log = await openLog(join(temporary.path, 'wal'), { space, segmentBytes: 4 * BLOCK_BYTES });
  const prepare = vi.spyOn(SegmentFiles.prototype, 'prepare').mockRejectedValue(noSpace);
  const appended = (async () => {
    await commit(log, { group, replica: replicaOf(group) });
    for (let index = 1; index <= 10; index++) await commit(log, { group, entries: entriesOf(index, index) });
  })();
  await vi.waitUntil(() => space.isExhausted(), 10_000);
  prepare.mockRestore();
  await appended;
  expect([space.isExhausted(), allEntries(log, group)]).toEqual([false, entriesOf(1, 10)]);
  space.close();
  await log.close();
});

test('a commit of the catalog waits for space', async () => {
  const directory = await open();
  vi.mocked(writeSync).mockImplementation(() => {
    throw noSpace;
  });
  let isDone = false;
  const stored = put(directory, 'key').finally(() => {
    isDone = true;
  });
  await vi.waitUntil(() => directory.disk.isExhausted?.(), 30_000);
  await pause(150);
  expect([isDone, directory.stateStore.get(bytes('key'))]).toEqual([false, bytes('value')]);
  vi.mocked(writeSync).mockReset();
  expect([await stored, directory.disk.isExhausted?.()]).toEqual([undefined, false]);
  await directory.close();
});

test('LMDB writes the catalog only to space that is already allocated', async () => {
  const directory = await open();
  const { environment } = directory.stateStore;
  const data = join(environment.path, 'data.mdb');
  const batch = environment.batch.bind(environment);
  const grownBytes: number[] = [];
  vi.spyOn(environment, 'batch').mockImplementation(async (write) => {
    const { size, blocks } = statSync(data);
    const result = await batch(write);
    grownBytes.push(statSync(data).size - Math.min(size, blocks * 512));
    return result;
  });
  for (let round = 0; round < 6; round++) {
    // Each owner has a slice of its own, with two long bounds.
    for (let owner = 0; owner < 100 * round; owner++)
      directory.stateStore.put(bytes(`${owner}`.padEnd(1_000, 'k')), bytes('value'));
    expect(await put(directory, 'key')).toBeUndefined();
  }
  await directory.close();
  expect(new Set(grownBytes)).toEqual(new Set([0]));
});

test('a start on a full disk frees space for the small files', async () => {
  await (await open()).close();
  writeFileSync(reservePath, new Uint8Array(MIB));
  limitVolume(MIB);
  await (await open()).close();
  expect(reserveBytes()).toBe(MIB - reserveLimits.startBytes);
});

test('log segments are allocated as long as there is any free space', async () => {
  limitVolume(200 * MIB);
  await (await open()).close();
  const { size, blocks } = statSync(join(temporary.path, 'wal', '0000000001.wal'));
  expect(blocks * 512).toBeGreaterThanOrEqual(size);
});
