import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import {
  ALLOCATION_FACTOR,
  FIRST_READ_THREADS,
  PROCESS_BYTES,
  READ_THREAD_BYTES,
  type StateSizes,
  stateSizesOf,
  WORKER_BYTES,
} from './memory-budget.ts';

const MIB = 2 ** 20;

function bufferBytesOf({ memtableBytes, cacheBytes }: StateSizes): number {
  return ALLOCATION_FACTOR * (2 * memtableBytes + cacheBytes);
}

test.each([512, 960, 1_536, 3_072, 65_536])('the parts of %i MiB stay within it', (mebibytes) => {
  const sizes = stateSizesOf(mebibytes * MIB);
  const { memtableBytes, cacheBytes, leafCacheBytes, indexCacheBytes = 0 } = sizes;
  const stateBytes =
    bufferBytesOf(sizes) +
    leafCacheBytes +
    indexCacheBytes +
    ((sizes.readThreadsMax ?? 0) - FIRST_READ_THREADS) * READ_THREAD_BYTES;
  expect(PROCESS_BYTES + WORKER_BYTES + stateBytes).toBeLessThanOrEqual(mebibytes * MIB);
  expect(Math.min(memtableBytes, cacheBytes, leafCacheBytes, indexCacheBytes)).toBeGreaterThan(8 * MIB);
});

/** Prints the largest growth of live memory while a store fills its memtables three times. */
const FILL = `
  import { putU32Big, VirtualTime } from '@flotilla/base';
  import { flushLimits } from './limits.ts';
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
    assertOpen() {},
  };
  const before = liveBytes();
  const store = new TableStateStore(file, new VirtualTime(), flushLimits.paceMs, sizes);
  let peakBytes = 0;
  for (let round = 0, number = 0; round < 3; round++) {
    while (!store.isCongested) {
      putU32Big(key, 0, number++);
      store.get(key);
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
