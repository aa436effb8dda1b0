import { putU32Big, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { checkpointLimits, pageSharingLimits } from '../limits.ts';
import { stateSizesOf } from '../memory-budget.ts';
import { type StateFile, TableStateStore, type TableWrite } from '../memtable/table-state-store.ts';
import { type FileExtent, MemtableLimit } from './memtable-limit.ts';

const MIB = 2 ** 20;
const { putsFirst, putsMax, bytesMax, paceMs, stepMs } = checkpointLimits;
const sizes = stateSizesOf(2_048 * MIB);
const million: FileExtent = {
  pages: 60_000,
  pageBytes: 4_096,
  isCompacting: false,
  vacantBytes: pageSharingLimits.vacantBytesMin,
};

/** A limit that has seen one fast checkpoint. */
function limitOver(extent: FileExtent, time = new VirtualTime()): MemtableLimit {
  const limit = new MemtableLimit(time, sizes, () => extent);
  limit.syncing({ keyCount: putsFirst, bytes: 0 })();
  return limit;
}

function keysWhenFull(limit: MemtableLimit, recordBytes: number): number {
  let keyCount = 0;
  while (!limit.isFull({ keyCount, bytes: keyCount * recordBytes })) keyCount++;
  return keyCount;
}

test.each<[string, Partial<FileExtent>, number, number]>([
  ['eight keys share each page', {}, 200, 480_000],
  ['it reaches its budget', {}, 512, sizes.memtableBytes / 512],
  ['the checkpoint could exceed the page limit', { pages: putsMax - 10_000 }, 256, 160_001],
  ['the key limit, if the file has more pages than that', { pages: putsMax }, 200, putsMax],
  ['the key limit, if the file is small', { pages: 7_000 }, 200, putsMax],
  ['the key limit, if disk space is short', { vacantBytes: million.vacantBytes - 1 }, 200, putsMax],
  ['the key limit, during a compaction', { isCompacting: true }, 200, putsMax],
  ['the byte limit, if values are large', {}, MIB, bytesMax / MIB],
])('a memtable grows until %s', (_, extent, recordBytes, keyCount) => {
  expect(keysWhenFull(limitOver({ ...million, ...extent }), recordBytes)).toBe(keyCount);
});

test('overwrites defer a checkpoint up to the memtable budget, unless disk space is short', () => {
  const small = { ...million, pages: 100 };
  expect(limitOver(small).writtenBytesMax).toBe(128 * MIB);
  expect(limitOver({ ...small, vacantBytes: small.vacantBytes - 1 }).writtenBytesMax).toBe(64 * MIB);
  expect(new MemtableLimit(new VirtualTime(), stateSizesOf(512 * MIB), () => small).writtenBytesMax).toBe(
    64 * MIB,
  );
});

test('pending writes are limited to what the reserve covers when the disk is almost full', () => {
  const { scarcePendingBytesMax, vacantBytesMin } = pageSharingLimits;
  const exceeds = (vacantBytes: number, pendingBytes: number): boolean =>
    limitOver({ ...million, vacantBytes }).exceedsDisk(pendingBytes);
  expect(exceeds(vacantBytesMin / 2 - 1, scarcePendingBytesMax)).toBe(true);
  expect(exceeds(vacantBytesMin / 2 - 1, scarcePendingBytesMax - 1)).toBe(false);
  expect(exceeds(vacantBytesMin / 2, scarcePendingBytesMax)).toBe(false);
});

test('a slow sync limits the keys to the pages that the disk wrote, not to the keys that shared them', () => {
  const time = new VirtualTime();
  const limit = limitOver(million, time);
  const synced = limit.syncing({ keyCount: 480_000, bytes: 0 });
  time.advance(3 * stepMs);
  synced();
  expect(keysWhenFull(limit, 200)).toBe(million.pages / 2);
});

test('distinct keys that share pages defer the checkpoint, which must then stay ahead of the next memtable', () => {
  const time = new VirtualTime();
  const writes: TableWrite[] = [];
  const extent = { ...million, pages: 4_000 };
  const file = {
    write: (write: TableWrite) => writes.push(write),
    orphans: () => [],
    assertOpen() {},
    extent,
  };
  const store = new TableStateStore(file as unknown as StateFile, time, paceMs, sizes);
  const key = new Uint8Array(4);
  let written = 0;
  const interval = (puts: number): void => {
    for (let left = puts; left > 0; left--) {
      putU32Big(key, 0, written++);
      store.put(key, new Uint8Array(1_000));
    }
    store.commit(() => {});
    time.advance(paceMs);
  };
  store.commit(() => {});
  writes.pop()?.done(undefined);
  for (let left = 3; left > 0; left--) interval(5_000);
  expect(writes).toEqual([]);
  interval(1);
  interval(100);
  expect(writes.map(({ table, keysDue }) => [table.keyCount, keysDue?.()])).toEqual([[15_001, 150]]);
});
