import { execFileSync } from 'node:child_process';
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

/** Prints the largest growth of live memory while a store fills its memtables three times. */
const FILL = `
  import { putU32Big, VirtualTime } from '@flotilla/base';
  import { checkpointLimits } from './limits.ts';
  import { TableStateStore } from './memtable/table-state-store.ts';

  const { sizes, keyBytes, valueBytes } = JSON.parse(process.argv[1]);
  const liveBytes = () => {
    gc();
    gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const [key, value] = [new Uint8Array(keyBytes), new Uint8Array(valueBytes)];
  const writes = [];
  const file = {
    get: () => value,
    write: (write) => writes.push(write),
    orphans: () => [],
    assertOpen() {},
    extent: { pages: 4_000, pageBytes: 4_096, vacantBytes: Infinity },
  };
  const before = liveBytes();
  const store = new TableStateStore(file, new VirtualTime(), checkpointLimits.paceMs, sizes);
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
  process.stdout.write(String(peakBytes));
`;

// V8's background threads can keep garbage alive, so each measurement runs in a new process without them.
const NODE_ARGUMENTS = [
  '--single-threaded',
  '--expose-gc',
  '--conditions=flotilla-source',
  '--input-type=module',
];

test.each([
  ['tiny records', 4, 0],
  ['typical records', 46, 150],
  ['long keys', 1_024, 0],
  ['large values', 46, 8_192],
])('full memtables and a full cache of %s stay within their part', (_, keyBytes, valueBytes) => {
  const sizes = { ...stateSizesOf(512 * MIB), memtableBytes: 6 * MIB, cacheBytes: 6 * MIB };
  const args = [...NODE_ARGUMENTS, '-e', FILL, JSON.stringify({ sizes, keyBytes, valueBytes })];
  const peakBytes = Number(
    execFileSync(process.execPath, args, { cwd: import.meta.dirname, encoding: 'utf8' }),
  );
  expect(peakBytes).toBeGreaterThan(sizes.memtableBytes);
  expect(peakBytes).toBeLessThan(bufferBytesOf(sizes));
});
