import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, VirtualTime } from '@flotilla/base';
import { UnreadableStateError } from '@flotilla/ports';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { logLimits, storageTuning } from '../limits.ts';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { breakFileBlocks, repairDisk } from '../testing/bad-blocks.ts';
import { skipPauses } from '../testing/skip-pauses.ts';
import { BLOCK_BYTES } from './frame.ts';
import { segmentNumbers, segmentPath } from './segment.ts';
import type { SegmentedLogStore } from './segmented-log-store.ts';
import {
  allEntries,
  commit,
  entriesOf,
  flipBit,
  openLog,
  recover,
  replicaOf,
  storedBatch,
} from './test-harness.ts';

const segmentBytes = 65_536;
const busy = { gid: 1, incarnation: 1 };
const idle = { gid: 2, incarnation: 1 };
const removed = { gid: 3, incarnation: 1 };
const hardState = { term: 3, vote: 2, commit: 4 };

let directory: TemporaryDirectory;
let path: string;
let timers: VirtualTime;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory.path, 'wal');
  timers = new VirtualTime();
});
afterEach(() => {
  repairDisk();
  directory.remove();
});

const open = (): Promise<SegmentedLogStore> => openLog(path, { timers, segmentBytes, cacheBytesMax: 0 });

/** The idle group has a partly compacted batch, a truncated one and a whole one. */
async function created(): Promise<SegmentedLogStore> {
  const store = await open();
  await commit(
    store,
    { group: busy, replica: replicaOf(busy) },
    { group: idle, replica: replicaOf(idle), entries: entriesOf(1, 4) },
    { group: removed, replica: replicaOf(removed, { removed: true }) },
  );
  await commit(store, { group: idle, entries: entriesOf(5, 9, 2), compactTo: 2 });
  await commit(store, { group: idle, entries: entriesOf(7, 8, 3), hardState });
  return store;
}

const idleEntries = [...entriesOf(3, 4), ...entriesOf(5, 6, 2), ...entriesOf(7, 8, 3)];

/** Appends and compacts until the log has left this segment behind. */
async function writePast(store: SegmentedLogStore, segment: number): Promise<void> {
  while ((recover(path).last?.oldestSegment ?? 0) <= segment) {
    for (let round = 0; round < 8; round++) {
      const { last } = store.span(busy);
      await commit(store, { group: busy, entries: entriesOf(last + 1, last + 1, 1, 6_000), compactTo: last });
    }
  }
}

test('an idle group and a tombstone survive the recycling of their segments, and the log stays small', async () => {
  const store = await created();
  await writePast(store, 30);
  expect(allEntries(store, idle)).toEqual(idleEntries);
  const { last } = store.span(busy);
  const replicas = store.replicas();
  await store.close();
  expect(segmentNumbers(path).length).toBeLessThanOrEqual(12);
  const again = await open();
  expect(new Set(again.replicas())).toEqual(new Set(replicas));
  expect([again.hardState(idle), allEntries(again, idle)]).toEqual([hardState, idleEntries]);
  expect(allEntries(again, busy)).toEqual(entriesOf(last, last, 1, 6_000));
  await again.close();
});

test('files are recycled, and their former frames are not replayed', async () => {
  const store = await created();
  await writePast(store, 12);
  await store.close();
  const fileOf = (number: number): string => {
    const { ino, birthtimeMs } = statSync(segmentPath(path, number));
    return `${ino} ${birthtimeMs}`;
  };
  const numbers = segmentNumbers(path);
  const files = numbers.map(fileOf);
  const again = await open();
  await writePast(again, (numbers.at(-1) as number) + 1);
  const commits = again.transactions;
  await again.close();
  expect(
    segmentNumbers(path).filter((number) => !numbers.includes(number) && files.includes(fileOf(number))),
  ).not.toEqual([]);
  expect(recover(path)).toMatchObject({ problems: [], tornBlocks: [], last: { commits } });
});

test('a moved batch can be truncated', async () => {
  const store = await created();
  await writePast(store, 3);
  await commit(store, { group: idle, entries: entriesOf(4, 4, 5) });
  await store.close();
  const again = await open();
  expect(allEntries(again, idle)).toEqual([...entriesOf(3, 3), ...entriesOf(4, 4, 5)]);
  await again.close();
});

test.each(['open', 'closed'])(
  'a batch that is corrupted while the log is %s is reported, and keeps its segment',
  async (state) => {
    let store = await created();
    flipBit(path, storedBatch(path, idle, 1));
    if (state === 'closed') {
      await store.close();
      store = await open();
    }
    await writeDuring(store, logLimits.readRetries + 5);
    expect(store.readFault()).toEqual({ group: idle, why: expect.stringContaining('checksum') });
    expect(recover(path).last?.oldestSegment).toBe(1);
    using _pauses = skipPauses();
    expect(() => store.entries(idle, 5, 6, 100)).toThrow(CorruptionError);
    await store.close();
    const again = await open();
    expect(again.damaged()).toEqual([idle]);
    await again.close();
  },
);

const largeEntries = entriesOf(9, 9, 3, 4 * BLOCK_BYTES);

/** Adds a batch to the idle group, and makes a block in its middle unreadable. Returns its segment. */
async function addUnreadableBatch(store: SegmentedLogStore): Promise<number> {
  await commit(store, { group: idle, entries: largeEntries });
  const { segment, offset } = storedBatch(path, idle, -1);
  breakFileBlocks(segmentPath(path, segment), Math.floor(offset / BLOCK_BYTES) + 2);
  return segment;
}

/** Writes enough to make the oldest segment due, while its reads are retried `retries` times. */
async function writeDuring(store: SegmentedLogStore, retries: number): Promise<void> {
  for (let round = -20; round < retries; round++) {
    if (round >= 0) timers.advance(logLimits.readRetryMs);
    const { last } = store.span(busy);
    await commit(store, { group: busy, entries: entriesOf(last + 1, last + 1, 1, 40_000), compactTo: last });
  }
}

test.each(['while the log is open', 'at startup'])(
  'a temporary read error %s loses no entry',
  async (when) => {
    let store = await created();
    const segment = await addUnreadableBatch(store);
    if (when === 'at startup') {
      await store.close();
      store = await open();
      expect(store.damaged()).toEqual([idle]);
    }
    await writeDuring(store, 0);
    repairDisk();
    timers.advance(1_000);
    await writePast(store, segment + 8);
    await store.close();
    const again = await open();
    expect([again.hardState(idle), allEntries(again, idle)]).toEqual([
      hardState,
      [...idleEntries, ...largeEntries],
    ]);
    await again.close();
  },
);

test('a temporary wrong checksum loses no entry', async () => {
  const store = await created();
  const batch = storedBatch(path, idle, 1);
  flipBit(path, batch);
  await writeDuring(store, 3);
  flipBit(path, batch);
  timers.advance(logLimits.readRetryMs);
  await writePast(store, 10);
  expect(allEntries(store, idle)).toEqual(idleEntries);
  await store.close();
});

test('a read of entries waits for the end of a read error', async () => {
  const store = await created();
  await addUnreadableBatch(store);
  let pauses = 0;
  using _wait = vi.spyOn(Atomics, 'wait').mockImplementation(() => {
    if (++pauses === 3) repairDisk();
    return 'timed-out';
  });
  expect([store.entries(idle, 9, 10, 1e9), pauses]).toEqual([largeEntries, 3]);
  await store.close();
});

test('a batch that stays unreadable is reported, and keeps its segment until its replica is removed', async () => {
  const store = await created();
  const segment = await addUnreadableBatch(store);
  await writeDuring(store, logLimits.readRetries - 1);
  expect(store.readFault()).toBeUndefined();
  await writeDuring(store, 1);
  expect(store.readFault()).toEqual({ group: idle, why: expect.stringContaining('EIO') });
  expect(recover(path).last?.oldestSegment).toBe(segment);
  using _pauses = skipPauses();
  expect(() => store.entries(idle, 9, 10, 1e9)).toThrow(UnreadableStateError);
  await commit(store, { group: idle, replica: replicaOf(idle, { removed: true }) });
  expect(store.readFault()).toBeUndefined();
  await writePast(store, segment);
  await store.close();
  expect(timers.waiting).toBe(0);
});

test('an idle log frees its segments without counting commits, and leaves no timer', async () => {
  const store = await created();
  for (let index = 1; index <= 30; index++)
    await commit(store, { group: busy, entries: entriesOf(index, index, 1, 30_000) });
  await commit(store, { group: busy, compactTo: 30 });
  const commits = store.transactions;
  expect(store.leftOverRuns).toBeGreaterThan(20);
  await vi.waitFor(
    () => {
      timers.advance(storageTuning.garbageDelayMs);
      expect(store.leftOverRuns).toBeLessThan(12);
    },
    { interval: 2, timeout: 20_000 },
  );
  expect([store.transactions, allEntries(store, idle)]).toEqual([commits, idleEntries]);
  await store.close();
  expect(timers.waiting).toBe(0);
});

test('the deletion of an old segment under an open log is a fault', async () => {
  const store = await created();
  while (recover(path).segments.length < 2) await commit(store, { group: idle, hardState });
  expect(store.fileFault()).toBeUndefined();
  rmSync(segmentPath(path, 1));
  expect(store.fileFault()?.message).toContain('wal/0000000001.wal was deleted or moved');
  await expect(commit(store, { group: idle, hardState })).rejects.toThrow('was deleted or moved');
  await store.close();
});

test('segments are sparse while disk space is low', async () => {
  await (await openLog(path, { mayGrow: () => false })).close();
  const { size, blocks } = statSync(segmentPath(path, 1));
  expect(blocks * 512).toBeLessThan(size / 8);
});
