import { join } from 'node:path';
import { VirtualTime } from '@flotilla/base';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { storageTuning } from '../limits.ts';
import { pause, type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { openLog, replicaOf } from './test-harness.ts';

const group = { gid: 3, incarnation: 9 };
const replica = replicaOf(group);
const entry = (index: number, bytes: number) => ({
  index,
  term: 1,
  kind: 0 as const,
  data: new Uint8Array(bytes),
});

let directory: TemporaryDirectory;
let path: string;
let timers: VirtualTime;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory.path, 'wal');
  timers = new VirtualTime();
});
afterEach(() => directory.remove());

test('cached entries expire even if the cache is not full', async () => {
  const store = await openLog(path, { timers });
  await new Promise((resolve) => store.commit([{ group, replica, entries: [entry(1, 10)] }], resolve));
  expect(store.cacheBytes).toBeGreaterThan(0);
  timers.advance(2 * storageTuning.entryCacheMs);
  expect(store.cacheBytes).toBe(0);
  expect(store.entries(group, 1, 2, 1e9)).toEqual([entry(1, 10)]);
  await store.close();
});

test('entries are evicted from memory once they are durable, and read back from the disk', async () => {
  const store = await openLog(path, { cacheBytesMax: 400_000 });
  await new Promise((resolve) => store.commit([{ group, replica }], resolve));
  let pending = 0;
  for (let index = 1; index <= 100; index++) {
    pending++;
    store.commit([{ group, entries: [entry(index, 20_000)] }], () => pending--);
  }
  expect(store.cacheBytes).toBeGreaterThan(2_000_000);
  expect(store.entries(group, 1, 101, 1e9)).toHaveLength(100);
  while (pending > 0) await pause();
  expect(store.cacheBytes).toBeLessThanOrEqual(400_000);
  expect(store.entries(group, 1, 101, 1e9).map(({ index }) => index)).toEqual(
    Array.from({ length: 100 }, (_, at) => at + 1),
  );
  await store.close();
});

test('the cache size stays accurate through truncation, compaction and replacement', async () => {
  const store = await openLog(path, { timers });
  const commit = (write: Parameters<typeof store.commit>[0][0]): Promise<unknown> =>
    new Promise((resolve) => store.commit([write], resolve));
  await commit({ group, replica });
  await commit({ group, entries: [entry(1, 1000), entry(2, 1000), entry(3, 1000), entry(4, 1000)] });
  const each = store.cacheBytes / 4;
  await commit({ group, entries: [entry(3, 1000)] });
  expect(store.cacheBytes).toBe(each * 3);
  await commit({ group, compactTo: 2 });
  expect(store.cacheBytes).toBe(each);
  await commit({ group, replica: { ...replica, generation: 2 } });
  expect(store.cacheBytes).toBe(0);
  await store.close();
});

test('a small cached entry does not retain a large frame', async () => {
  const store = await openLog(path, { timers });
  await new Promise((resolve) => store.commit([{ group, replica }], resolve));
  const frame = new Uint8Array(1_000_000).fill(7);
  const part = (index: number, from: number, to: number) => ({
    ...entry(index, 0),
    data: frame.subarray(from, to),
  });
  const buffersOf = (first: number, last: number): ArrayBufferLike[] =>
    store.entries(group, first, last + 1, 1e9).map(({ data }) => data.buffer);

  // Entries that fill most of the frame are not copied, even if they are stored as several batches.
  const most = [part(1, 0, 200_000), part(2, 200_000, 400_000), part(3, 400_000, 600_000)];
  await new Promise((resolve) => store.commit([{ group, entries: most }], resolve));
  expect(buffersOf(1, 3).every((buffer) => buffer === frame.buffer)).toBe(true);

  const few = [part(4, 10, 110), part(5, 500, 500), part(6, 900, 950)];
  await new Promise((resolve) => store.commit([{ group, entries: few }], resolve));
  expect(buffersOf(4, 6).map(({ byteLength }) => byteLength)).toEqual([150, 150, 150]);
  expect(store.entries(group, 4, 7, 1e9)).toEqual(few);
  await store.close();
});

test('commits of many groups that wait for a write share the next one', async () => {
  const store = await openLog(path, { timers });
  let pending = 0;
  for (let gid = 1; gid <= 50; gid++) {
    const name = { gid, incarnation: 1 };
    pending++;
    store.commit([{ group: name, replica: { ...replica, group: name } }], () => pending--);
  }
  while (pending > 0) await pause();
  expect(store.transactions).toBeLessThanOrEqual(3);
  await store.close();
});
