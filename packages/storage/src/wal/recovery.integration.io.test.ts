import { cpSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, VirtualTime } from '@flotilla/base';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { logLimits } from '../limits.ts';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { BLOCK_BYTES } from './frame.ts';
import { segmentNumbers, segmentPath } from './segment.ts';
import type { SegmentedLogStore } from './segmented-log-store.ts';
import {
  allEntries,
  changeSegment,
  commit,
  entriesOf,
  flipBit,
  openLog,
  recover,
  replicaOf,
  storedBatch,
} from './test-harness.ts';

const group = { gid: 3, incarnation: 9 };
const other = { gid: 4, incarnation: 9 };

let directory: TemporaryDirectory;
let path: string;
let timers: VirtualTime;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory.path, 'wal');
  timers = new VirtualTime();
});
afterEach(() => directory.remove());

/** Two groups with the batches 1..4, 5..8 and 9..9. The last frame is the last batch of `group`, in three blocks. */
async function filled(): Promise<SegmentedLogStore> {
  const store = await openLog(path, { timers, cacheBytesMax: 0 });
  for (const name of [other, group]) {
    await commit(store, {
      group: name,
      replica: replicaOf(name),
      hardState: { term: 1, vote: 1, commit: 1 },
    });
    await commit(store, { group: name, entries: entriesOf(1, 4) });
    await commit(store, { group: name, entries: entriesOf(5, 8) });
    await commit(store, { group: name, entries: entriesOf(9, 9, 1, name === group ? 10_000 : 20) });
  }
  return store;
}

/** Continues with the files as they are now, without the frame that `close` adds. */
async function crash(store: SegmentedLogStore): Promise<void> {
  await vi.waitFor(() => expect(segmentNumbers(path)).toEqual([1, 2]));
  const image = `${path}-crashed`;
  cpSync(path, image, { recursive: true });
  await store.close();
  path = image;
}

function zeroBlock(segment: number, offset: number): void {
  const block = offset - (offset % BLOCK_BYTES);
  changeSegment(path, segment, (file) => file.fill(0, block, block + BLOCK_BYTES));
}

test.each([0, 1, 2])(
  'a flipped bit in batch %i disables only its group, until the replica is replaced',
  async (batch) => {
    await (await filled()).close();
    flipBit(path, storedBatch(path, group, batch));
    const store = await openLog(path);
    expect(store.damaged()).toEqual([group]);
    for (const read of [
      () => store.hardState(group),
      () => store.span(group),
      () => store.term(group, 1),
      () => store.entries(group, 1, 2, 100),
      () => store.commit([{ group, entries: entriesOf(10, 10) }], () => undefined),
    ]) {
      expect(read).toThrow(CorruptionError);
    }
    expect(allEntries(store, other)).toEqual(entriesOf(1, 9));
    await commit(store, { group, replica: replicaOf(group, { raftId: 2 }), entries: entriesOf(1, 2, 5) });
    await store.close();
    const again = await openLog(path);
    expect([again.damaged(), again.hardState(group), allEntries(again, group)]).toEqual([
      [],
      undefined,
      entriesOf(1, 2, 5),
    ]);
    await again.close();
  },
);

test('a bit that flips under an open log fails the reads of its batch, and is harmless once compacted', async () => {
  const store = await filled();
  flipBit(path, storedBatch(path, other, 0));
  expect(() => store.entries(other, 1, 2, 100)).toThrow(CorruptionError);
  expect(store.entries(other, 5, 10, 1e9)).toEqual(entriesOf(5, 9));
  await commit(store, { group: other, compactTo: 4 });
  await store.close();
  const again = await openLog(path);
  expect(again.damaged()).toEqual([]);
  await again.close();
});

describe('an incomplete last commit', () => {
  const subsets = [1, 2, 3, 4, 5, 6, 7];

  test.each(subsets)('is a torn write if nothing follows it (lost blocks %i)', async (lost) => {
    await crash(await filled());
    const { offset } = storedBatch(path, group, 2);
    for (const block of [0, 1, 2]) if (lost & (1 << block)) zeroBlock(1, offset + block * BLOCK_BYTES);
    const store = await openLog(path, { timers });
    expect([store.damaged(), store.transactions, allEntries(store, group)]).toEqual([[], 7, entriesOf(1, 8)]);
    expect(recover(path).tornBlocks).toEqual([]);
    await commit(store, { group, entries: entriesOf(9, 9, 2) });
    await store.close();
    const again = await openLog(path);
    expect(allEntries(again, group)).toEqual([...entriesOf(1, 8), ...entriesOf(9, 9, 2)]);
    await again.close();
  });

  test('is corruption if the log was idle after it', async () => {
    const store = await filled();
    timers.advance(2 * logLimits.confirmMs);
    await vi.waitFor(() => expect(recover(path).last?.directoryBytes).toBe(0));
    expect(store.transactions).toBe(8);
    await crash(store);
    flipBit(path, storedBatch(path, group, 2));
    const again = await openLog(path);
    expect(again.damaged()).toEqual([group]);
    await again.close();
  });
});

test('a lost frame before the last one is never taken for the end of the log', async () => {
  await crash(await filled());
  zeroBlock(1, storedBatch(path, group, 1).offset);
  expect(recover(path).problems).toEqual([expect.stringContaining('has no valid frame before')]);
  flipBit(path, storedBatch(path, group, -1));
  expect(recover(path).problems).toEqual([expect.stringContaining('has lost the frames after')]);
});

describe('in a log of several segments', () => {
  let numbers: number[];
  beforeEach(async () => {
    const store = await openLog(path, { timers, segmentBytes: 32_768 });
    await commit(store, { group, replica: replicaOf(group) });
    for (let index = 1; segmentNumbers(path).length < 5; index++) {
      await commit(store, { group, entries: entriesOf(index, index, 1, 7_000) });
    }
    // This frame records that the fifth segment exists, or is written to it.
    await vi.waitFor(async () => {
      await commit(store, { group, hardState: { term: 1, vote: 1, commit: 1 } });
      expect(recover(path).last?.hasNext).toBe(true);
    });
    await store.close();
    numbers = recover(path).segments.map(({ number }) => number);
  });

  test.each([0, 1, -2, -1])('a missing file is detected (%i)', (at) => {
    rmSync(segmentPath(path, numbers.at(at) as number));
    expect(recover(path).problems[0]).toMatch(/is missing|has lost its frames/);
  });

  test.each([0, -1])('a truncated file is detected (%i)', (at) => {
    truncateSync(segmentPath(path, numbers.at(at) as number), BLOCK_BYTES);
    expect(recover(path).problems[0]).toContain('is truncated');
  });

  test('the loss of the last frame of an earlier segment is detected', () => {
    const [, segment] = recover(path).segments;
    const batch = segment?.batches.at(-1);
    changeSegment(path, batch?.segment ?? 0, (file) => file.fill(0, (batch?.offset ?? 0) & -BLOCK_BYTES));
    expect(recover(path).problems).not.toEqual([]);
  });
});
