import { putU32Big, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { checkpointLimits } from '../limits.ts';
import { type StateFile, TableStateStore, type TableWrite } from '../memtable/table-state-store.ts';
import { CheckpointSize } from './checkpoint-size.ts';

const TURN_MS = 50;

/** Memtables over a disk that needs one operation per key, with writers that respect backpressure. */
function onDisk(keysPerSecond: number) {
  const time = new VirtualTime();
  const disk = { keysPerSecond, freeAt: 0, keyCounts: [] as number[] };
  const write = ({ table, syncing, done }: TableWrite): void => {
    syncing?.();
    disk.keyCounts.push(table.keyCount);
    disk.freeAt = Math.max(disk.freeAt, time.monoMs()) + (1_000 * table.keyCount) / disk.keysPerSecond;
    time.set(disk.freeAt - time.monoMs(), () => done(undefined));
  };
  const file = { write, orphans: () => [], assertOpen: () => {} } as unknown as StateFile;
  const store = new TableStateStore(file, time, checkpointLimits.paceMs);
  const key = new Uint8Array(4);
  let written = 0;
  /** Returns the longest write stall. */
  const load = (putsPerSecond: number, seconds: number): number => {
    let stalledMs = 0;
    let longestMs = 0;
    for (let ms = 0; ms < 1_000 * seconds; ms += TURN_MS) {
      stalledMs = store.isCongested ? stalledMs + TURN_MS : 0;
      longestMs = Math.max(longestMs, stalledMs);
      for (let left = stalledMs > 0 ? 0 : (putsPerSecond * TURN_MS) / 1_000; left > 0; left--) {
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

test('writers that outpace a slow disk get its full throughput without long stalls', () => {
  const { load, written } = onDisk(3_000);
  expect(load(5_000, 120)).toBeLessThan(5_000);
  expect(written()).toBeGreaterThan(115 * 3_000);
});

test('a startup backlog on a very slow disk does not fill the largest memtable', () => {
  const { load } = onDisk(300);
  // The host exits after a three-minute stall, and would restart with the same backlog.
  expect(load(100_000, 300)).toBeLessThan(90_000);
});

test('on a fast disk only the first full memtable is small', () => {
  const { disk, load } = onDisk(200_000);
  load(80_000, 3);
  // The first checkpoint is due immediately.
  expect(disk.keyCounts).toEqual([4_000, 20_000, 116_000]);
});

test('after a disk slows down, a burst causes one long checkpoint and then short ones', () => {
  const { disk, load } = onDisk(200_000);
  load(40_000, 1);
  disk.keysPerSecond = 3_000;
  load(40_000, 90);
  expect(load(40_000, 30)).toBeLessThan(2 * checkpointLimits.stepMs);
});

test('a disk stall during a small checkpoint does not shrink the memtables', () => {
  const { disk, load } = onDisk(200_000);
  load(40_000, 1);
  load(0, 10);
  disk.keysPerSecond = 1;
  load(20, 10);
  disk.keysPerSecond = 200_000;
  load(0, 120);
  disk.keyCounts.length = 0;
  load(40_000, 2);
  // The interval may trigger one.
  expect(disk.keyCounts.length).toBeLessThanOrEqual(1);
});

test('memtables return to full size when the disk is fast again', () => {
  const { disk, load } = onDisk(1_000);
  load(5_000, 60);
  expect(disk.keyCounts.at(-1)).toBeLessThan(5_000);
  disk.keysPerSecond = 200_000;
  load(40_000, 15);
  expect(disk.keyCounts.at(-1)).toBeGreaterThanOrEqual(checkpointLimits.putsMax);
});

test('a checkpoint that completes together with a slow one does not count as fast', () => {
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
