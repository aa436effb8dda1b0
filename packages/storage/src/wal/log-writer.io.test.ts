import { write, writeSync } from 'node:fs';
import { join } from 'node:path';
import { VirtualTime } from '@flotilla/base';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { BLOCK_BYTES } from './frame.ts';
import { SegmentFiles } from './segment-files.ts';
import { allEntries, commit, entriesOf, openLog, replicaOf } from './test-harness.ts';

vi.mock(import('node:fs'), async (original) => {
  const real = await original();
  return { ...real, write: vi.fn(real.write) as unknown as typeof write };
});

type WriteArguments = [
  fd: number,
  bytes: Uint8Array,
  from: number,
  count: number,
  offset: number,
  done: (failure: Error | null, written: number) => void,
];

const group = { gid: 1, incarnation: 1 };

let directory: TemporaryDirectory;
let path: string;
let timers: VirtualTime;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory.path, 'wal');
  timers = new VirtualTime();
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.mocked(write).mockReset();
  directory.remove();
});

/** The next write stores this share of its bytes and ends with `failure`. */
function interceptWrite(share: number, failure: Error | null): void {
  vi.mocked(write).mockImplementationOnce((...given: unknown[]) => {
    const [fd, bytes, from, count, offset, done] = given as WriteArguments;
    setImmediate(done, failure, writeSync(fd, bytes, from, count * share, offset));
  });
}

test('each commit is one write of whole blocks that no earlier commit uses', async () => {
  const store = await openLog(path, { timers });
  await commit(store, { group, replica: replicaOf(group) });
  await commit(store, {
    group,
    entries: entriesOf(1, 1, 1, 5_000),
    hardState: { term: 1, vote: 1, commit: 0 },
  });
  await commit(store, { group, entries: entriesOf(1, 2, 2) });
  const calls = vi.mocked(write).mock.calls as unknown as WriteArguments[];
  expect(calls.map(([, , , count, offset]) => [offset / BLOCK_BYTES, count / BLOCK_BYTES])).toEqual([
    [2, 1],
    [3, 2],
    [5, 1],
  ]);
  await store.close();
});

test('a short write is continued', async () => {
  const store = await openLog(path, { timers });
  interceptWrite(0.25, null);
  await commit(store, { group, replica: replicaOf(group), entries: entriesOf(1, 3, 1, 2_000) });
  await store.close();
  const again = await openLog(path);
  expect(allEntries(again, group)).toEqual(entriesOf(1, 3, 1, 2_000));
  await again.close();
});

test('after a failed sync nothing is written, and a restart ignores what the page cache still holds', async () => {
  const store = await openLog(path);
  await commit(store, { group, replica: replicaOf(group), entries: entriesOf(1, 1) });
  vi.mocked(write).mockClear();
  interceptWrite(1, new Error('EIO'));
  const failed = [2, 3].map((index) => commit(store, { group, entries: entriesOf(index, index) }));
  await Promise.all(
    failed.map((each) => expect(each).rejects.toThrow(/commit 2 to .*wal failed: Error: EIO/)),
  );
  await expect(commit(store, { group, entries: entriesOf(4, 4) })).rejects.toThrow('EIO');
  await store.close();
  expect(write).toHaveBeenCalledOnce();
  const again = await openLog(path);
  expect(allEntries(again, group)).toEqual(entriesOf(1, 1));
  await again.close();
});

test('without a next segment, commits extend the current one by at most a segment', async () => {
  const store = await openLog(path, { timers, segmentBytes: 16 * BLOCK_BYTES });
  vi.spyOn(SegmentFiles.prototype, 'prepare').mockRejectedValue(new Error('ENOSPC'));
  await commit(store, { group, replica: replicaOf(group) });
  for (let index = 1; index <= 16; index++) await commit(store, { group, entries: entriesOf(index, index) });
  await expect(commit(store, { group, entries: entriesOf(17, 17) })).rejects.toThrow('ENOSPC');
  await store.close();
  const again = await openLog(path);
  expect(allEntries(again, group)).toEqual(entriesOf(1, 16));
  await again.close();
});
