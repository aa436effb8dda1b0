import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { putU32Big, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { checkpointLimits } from './limits.ts';
import {
  ALLOCATION_FACTOR,
  fitSizes,
  fixedStateSizes,
  PROCESS_BYTES,
  type StateSizes,
  stateSizesOf,
} from './memory-budget.ts';
import { type StateFile, TableStateStore, type TableWrite } from './memtable/table-state-store.ts';

const MIB = 2 ** 20;

function bufferBytesOf({ memtableBytes, cacheBytes }: StateSizes): number {
  return ALLOCATION_FACTOR * (2 * memtableBytes + cacheBytes);
}

test.each([512, 960, 1_457, 1_458, 1_536, 2_048, 3_072, 65_536])(
  'the parts of %i MiB stay within it',
  (mebibytes) => {
    const sizes = stateSizesOf(mebibytes * MIB);
    // Every page splits, until LMDB writes dirty pages early.
    const dirtyBytes = 4_096 * Math.min(2 * sizes.checkpointPages, 131_072);
    const bufferBytes = bufferBytesOf(sizes) + sizes.leafCacheBytes;
    expect(PROCESS_BYTES + dirtyBytes + bufferBytes).toBeLessThanOrEqual(mebibytes * MIB);
    expect(Math.min(sizes.memtableBytes, sizes.cacheBytes)).toBeGreaterThan(15 * MIB);
    expect(sizes.checkpointPages).toBeGreaterThan(checkpointLimits.putsMin);
  },
);

test('a checkpoint copies fewer pages if they are larger', () => {
  expect(fitSizes(stateSizesOf(2_048 * MIB), 16_384, Number.POSITIVE_INFINITY).checkpointPages).toBe(
    checkpointLimits.putsMax / 4,
  );
});

test('an address space limit keeps the buffers at their fixed sizes', () => {
  expect(fitSizes(stateSizesOf(2_048 * MIB), 4_096, 8_192 * MIB)).toEqual(fixedStateSizes);
});

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/** Needs a process of its own: in a shared worker, objects of earlier test files can be freed between two calls. */
function liveBytes(): number {
  // The second collection waits until the buffers of the first have been freed.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test.each([
  ['tiny records', 4, 0],
  ['typical records', 46, 150],
  ['long keys', 1_024, 0],
  ['large values', 46, 8_192],
])('full memtables and a full cache of %s stay within their part', (_, keyBytes, valueBytes) => {
  const sizes = { ...stateSizesOf(512 * MIB), memtableBytes: 6 * MIB, cacheBytes: 6 * MIB };
  const [key, value] = [new Uint8Array(keyBytes), new Uint8Array(valueBytes)];
  const writes: TableWrite[] = [];
  const file = {
    get: () => value,
    write: (write: TableWrite) => writes.push(write),
    orphans: () => [],
    assertOpen() {},
    extent: { pages: 4_000, pageBytes: 4_096, vacantBytes: Number.POSITIVE_INFINITY },
  };
  const before = liveBytes();
  const store = new TableStateStore(
    file as unknown as StateFile,
    new VirtualTime(),
    checkpointLimits.paceMs,
    sizes,
  );
  let peakBytes = 0;
  for (let round = 0, number = 0; round < 3; round++) {
    while (!store.isCongested) {
      putU32Big(key, 0, number++);
      store.put(key, store.get(key) ?? value);
      if (number % 16 === 0) store.commit(() => {});
    }
    peakBytes = Math.max(peakBytes, liveBytes() - before);
    writes.shift()?.done(undefined);
  }
  expect(peakBytes).toBeGreaterThan(sizes.memtableBytes);
  expect(peakBytes).toBeLessThan(bufferBytesOf(sizes));
});
