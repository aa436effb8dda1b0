import { putU32Big, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { CheckpointSize } from './checkpoint-size.ts';
import { checkpointLimits } from './limits.ts';
import { type StateFile, TableStateStore, type TableWrite } from './table/table-state-store.ts';

const TURN_MS = 50;

/** Tables before a disk on which each key costs one operation, and writers that stop when they are told to. */
function onDisk(keysPerSecond: number) {
  const time = new VirtualTime();
  const disk = { keysPerSecond, freeAt: 0, keyCounts: [] as number[] };
  const write = ({ table, done }: TableWrite): void => {
    disk.keyCounts.push(table.keyCount);
    disk.freeAt = Math.max(disk.freeAt, time.monoMs()) + (1_000 * table.keyCount) / disk.keysPerSecond;
    time.set(disk.freeAt - time.monoMs(), () => done(undefined));
  };
  const file = { write, orphans: () => [], assertOpen: () => {} } as unknown as StateFile;
  const store = new TableStateStore(file, time, checkpointLimits.paceMs);
  const key = new Uint8Array(4);
  let written = 0;
  /** Returns the longest time in which nothing could be written. */
  const load = (putsPerSecond: number, seconds: number): number => {
    let stillMs = 0;
    let longestMs = 0;
    for (let ms = 0; ms < 1_000 * seconds; ms += TURN_MS) {
      stillMs = store.isCongested ? stillMs + TURN_MS : 0;
      longestMs = Math.max(longestMs, stillMs);
      for (let left = stillMs > 0 ? 0 : (putsPerSecond * TURN_MS) / 1_000; left > 0; left--) {
        putU32Big(key, 0, written++);
        store.put(key, key);
      }
      store.commit(() => {});
      time.advance(TURN_MS);
    }
    return longestMs;
  };
  return { disk, load, written: () => written };
}

test('writers that outrun a slow disk get all it can do, and never stand still for long', () => {
  const { load, written } = onDisk(3_000);
  expect(load(5_000, 120)).toBeLessThan(5_000);
  expect(written()).toBeGreaterThan(115 * 3_000);
});

test('a store that starts with a backlog before a very slow disk does not meet the largest table', () => {
  const { load } = onDisk(300);
  // The host ends after three minutes, and would begin with the same backlog again.
  expect(load(100_000, 300)).toBeLessThan(90_000);
});

test('on a quick disk only the first full table is small', () => {
  const { disk, load } = onDisk(200_000);
  load(80_000, 3);
  // The very first is due by the pace.
  expect(disk.keyCounts).toEqual([4_000, 20_000, 116_000]);
});

test('a burst on a disk that has become slow meets one long checkpoint, and short ones from then on', () => {
  const { disk, load } = onDisk(200_000);
  load(40_000, 1);
  disk.keysPerSecond = 3_000;
  load(40_000, 90);
  expect(load(40_000, 30)).toBeLessThan(2 * checkpointLimits.stepMs);
});

test('a disk that stalls under a few keys does not make tables smaller', () => {
  const { disk, load } = onDisk(200_000);
  load(40_000, 1);
  load(0, 10);
  disk.keysPerSecond = 1;
  load(20, 10);
  disk.keysPerSecond = 200_000;
  load(0, 120);
  disk.keyCounts.length = 0;
  load(40_000, 2);
  // One may be due by the pace.
  expect(disk.keyCounts.length).toBeLessThanOrEqual(1);
});

test('tables are as large as ever when the disk is quick again', () => {
  const { disk, load } = onDisk(1_000);
  load(5_000, 60);
  expect(disk.keyCounts.at(-1)).toBeLessThan(5_000);
  disk.keysPerSecond = 200_000;
  load(40_000, 15);
  expect(disk.keyCounts.at(-1)).toBeGreaterThanOrEqual(checkpointLimits.putsMax);
});

test('a checkpoint that is answered together with a slow one does not count as quick', () => {
  const time = new VirtualTime();
  const size = new CheckpointSize(time);
  size.begun(size.keysMax);
  size.begun(size.keysMax);
  time.advance(10_000);
  size.ended();
  const { keysMax } = size;
  size.ended();
  expect(size.keysMax).toBe(keysMax);
});
