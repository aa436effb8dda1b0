import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Entry, VirtualTime, Xxh64 } from '@flotilla/base';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openDataDirectory } from '../datadir/data-directory.ts';
import { realTimers, type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { breakFileBlocks, repairDisk } from '../testing/bad-blocks.ts';
import { BLOCK_BYTES } from './frame.ts';
import { segmentPath } from './segment.ts';
import { SegmentFiles } from './segment-files.ts';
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

const group = { gid: 3, incarnation: 9 };
/** The first two segments have 8 and 16 blocks. */
const segmentBytes = 128 * BLOCK_BYTES;

let directory: TemporaryDirectory;
let path: string;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory.path, 'wal');
});
afterEach(() => {
  repairDisk();
  directory.remove();
});

function breakBlocks(segment: number, ...blocks: number[]): void {
  breakFileBlocks(segmentPath(path, segment), ...blocks);
}

/**
 * A log that crashed after an acknowledged commit of one entry, in a frame of this many blocks. That frame begins at
 * block 3 of segment 1, or at block 1 of segment 2 if it has more than 5.
 */
async function crashedLog(blocks: number): Promise<Entry[]> {
  const running = `${path}-running`;
  const files = new SegmentFiles(running, {
    hasher: new Xxh64(),
    incarnation: 'aa01',
    segmentBytes,
    mayGrow: () => true,
  });
  await files.createLog(0);
  await files.prepare(2, () => false);
  const store = await openLog(running, { timers: new VirtualTime(), segmentBytes });
  const entries = entriesOf(1, 1, 1, blocks * BLOCK_BYTES - 1_000);
  await commit(store, { group, replica: replicaOf(group) });
  await commit(store, { group, entries });
  mkdirSync(path);
  for (const number of [1, 2]) copyFileSync(segmentPath(running, number), segmentPath(path, number));
  await store.close();
  return entries;
}

test.each([
  ['the rest of the active segment', 1, [5, 7]],
  ['the prepared segment', 2, [2, 15]],
  ['the start of the prepared segment, where no frame this small would go', 2, [1, 2, 3, 4]],
  ['the header of the prepared segment', 2, [0]],
])('unreadable blocks in %s lose nothing, and are repaired', async (_, segment, blocks) => {
  const entries = await crashedLog(1);
  breakBlocks(segment, ...blocks);
  expect(recover(path).unreadableBlocks).toHaveLength(blocks.length);
  const store = await openLog(path, { segmentBytes });
  const later = entriesOf(2, 2, 1, 6 * BLOCK_BYTES);
  await commit(store, { group, entries: later });
  await store.close();
  expect(recover(path)).toMatchObject({ problems: [], unreadableBlocks: [] });
  const again = await openLog(path, { segmentBytes });
  expect(allEntries(again, group)).toEqual([...entries, ...later]);
  await again.close();
});

test.each([3, 4, 5])('unreadable block %i of the last commit makes it corrupt, not torn', async (block) => {
  await crashedLog(3);
  breakBlocks(1, block);
  for (let start = 0; start < 2; start++) {
    const store = await openLog(path, { segmentBytes });
    expect([store.damaged(), store.transactions, store.fileFault()]).toEqual([[group], 2, undefined]);
    await store.close();
  }
});

test.each([
  ['all of the last commit', 1, 1, [3], 'may have a commit in the unreadable block at offset 12288'],
  ['both ends of the last commit', 3, 1, [3, 5], 'may have a commit'],
  ['both ends of the only frame in a segment', 6, 2, [1, 6], 'may have a commit'],
  ['the header of a segment with one frame', 6, 2, [0], 'has no valid header (I/O error at offset 0)'],
  ['the header and the only frame of a segment', 6, 2, [0, 1, 6], 'may have a commit'],
  ['the header of an earlier segment', 6, 1, [0], 'has no valid header'],
  ['the header of the only segment in use', 1, 1, [0], 'has no valid header'],
  ['an earlier frame', 1, 1, [2], 'has no valid frame before'],
])('a log is refused if %s cannot be read', async (_, frameBlocks, segment, blocks, problem) => {
  await crashedLog(frameBlocks);
  breakBlocks(segment, ...blocks);
  expect(recover(path).problems[0]).toContain(problem);
});

test('an incomplete last frame is torn unless an unreadable block may hold its successor', async () => {
  await crashedLog(1);
  flipBit(path, storedBatch(path, group, 0));
  breakBlocks(1, 5);
  expect(recover(path)).toMatchObject({
    problems: [],
    tornBlocks: [{ segment: 1, offset: 3 * BLOCK_BYTES }],
  });
  repairDisk();
  breakBlocks(1, 4);
  expect(recover(path).problems).toEqual([expect.stringContaining('may have a commit')]);
});

test.each([1, 3, 6])(
  'no range of unreadable blocks hides a last commit of %i blocks',
  async (frameBlocks) => {
    await crashedLog(frameBlocks);
    for (const segment of [1, 2]) {
      for (let first = 0; first < 8; first++) {
        for (let count = 1; first + count <= 8; count++) {
          breakBlocks(segment, ...Array.from({ length: count }, (_, at) => first + at));
          const { problems, last } = recover(path);
          expect(problems.length > 0 || last?.commits === 2, `${segment}: ${first} + ${count}`).toBe(true);
          repairDisk();
        }
      }
    }
  },
);

test('a data directory opens with an unreadable unused block, and logs it', async () => {
  const data = join(directory.path, 'data');
  const events: unknown[] = [];
  const log = { log: (...event: unknown[]) => void events.push(event) };
  const open = () => openDataDirectory(data, { storeId: 's1' }, { timers: realTimers, log });
  const created = await open();
  await created.establish('c-1');
  await created.close();
  path = join(data, 'wal');
  breakBlocks(1, 100);
  await (await open()).close();
  expect(events).toContainEqual([
    'warn',
    'log-blocks-unreadable',
    { segment: 1, offset: 100 * BLOCK_BYTES, count: 1 },
  ]);
});
