import { join } from 'node:path';
import { VirtualTime, Xxh64 } from '@flotilla/base';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { checkpointLimits, stateSliceMs, storageTuning } from '../limits.ts';
import { isTooCostly } from '../lmdb-state/lmdb-state-snapshot.ts';
import { LmdbStateStore } from '../lmdb-state/lmdb-state-store.ts';
import { LmdbEnvironment } from './environment.ts';
import { pause, type TemporaryDirectory, temporaryDirectory } from './test-harness.ts';

const MIB = 2 ** 20;

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(() => {
  vi.restoreAllMocks();
  directory.remove();
});

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await pause();
}

function openVirtual(timers: VirtualTime, vacantBytes = Number.POSITIVE_INFINITY): LmdbStateStore {
  const environment = new LmdbEnvironment(join(directory.path, 'state'));
  return new LmdbStateStore(environment, environment.table('meta'), {
    timers,
    hasher: new Xxh64(),
    vacantBytes: () => vacantBytes,
  });
}

test('a snapshot closes itself after a minute without reads', async () => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  const snapshot = store.snapshot();
  for (let minute = 0; minute < 60; minute++) {
    timers.advance(storageTuning.snapshotIdleMsMax - 1);
    expect(snapshot?.get(new Uint8Array([1]))).toBeUndefined();
  }
  timers.advance(storageTuning.snapshotIdleMsMax);
  expect(() => snapshot?.get(new Uint8Array([1]))).toThrow(/not read for too long/);
  const [first, second] = [store.snapshot(), store.snapshot()];
  expect(first !== undefined && second !== undefined).toBe(true);
  await store.close();
});

test.each([
  ['the space above the reserve', storageTuning.snapshotVacantBytesMin + 96 * MIB, 96 * MIB],
  ['the minimum allowance on a nearly full disk', 300 * MIB, storageTuning.snapshotSpareBytes],
])('repeated snapshots under writes grow the file by %s', async (_, capacityBytes, grownBytes) => {
  const environment = new LmdbEnvironment(join(directory.path, 'state'));
  const vacantBytes = (): number => capacityBytes - environment.usedBytes();
  // Checksums of hundreds of megabytes would take most of the time.
  const hasher = { hash: () => 0, high: 0, low: 0 };
  const options = { timers: new VirtualTime(), hasher, vacantBytes };
  const store = new LmdbStateStore(environment, environment.table('meta'), options);
  const rewrite = (): Promise<unknown> => {
    for (let at = 0; at < 8; at++) store.put(Uint8Array.of(1, at), new Uint8Array(MIB));
    return new Promise((resolve) => store.commit(resolve, 'soon'));
  };
  await rewrite();
  for (let attempt = 0; attempt < 3; attempt++) {
    const snapshot = store.snapshot();
    const readAll = async (): Promise<void> => {
      for (let left = 20; left > 0; left--) {
        snapshot?.get(Uint8Array.of(1, 0));
        await rewrite();
      }
    };
    await expect(readAll()).rejects.toThrow(/too many pages for the free disk space/);
    // The data itself, and what two checkpoints need in any case.
    expect(Math.abs(environment.usedBytes() - grownBytes)).toBeLessThan(25 * MIB);
  }
  await store.close();
});

test.each([
  ['closes if the file has grown and its free pages exceed the free disk space', 1, 5_000, true],
  ['stays open while the free pages are below the free disk space', 3_000, 3_999, false],
  ['stays open while the file has not grown', 0, 5_000, false],
])('a snapshot on a large disk %s', (_, grownMiB, idleMiB, isEnded) => {
  const worst = { checkpointBytes: 400 * MIB, spareBytes: -1, vacantBytes: 4_000 * MIB };
  expect(isTooCostly({ ...worst, grownBytes: grownMiB * MIB, idleBytes: idleMiB * MIB })).toBe(isEnded);
});

test('a snapshot within its allowance stays open although the file grows', () => {
  const cost = { checkpointBytes: MIB, grownBytes: MIB, idleBytes: 5_000 * MIB, vacantBytes: 4_000 * MIB };
  expect(isTooCostly({ ...cost, spareBytes: 4_900 * MIB })).toBe(false);
});

test('a snapshot shows nothing of an open transaction', async () => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  const key = (at: number): Uint8Array => new Uint8Array([at >> 16, (at >> 8) & 255, at & 255, 1]);
  const commit = (value: number): Promise<unknown> => {
    for (let at = 0; at < checkpointLimits.putsMax; at++) store.put(key(at), new Uint8Array([value]));
    return new Promise((resolve) => store.commit(resolve));
  };
  expect(await commit(1)).toBeUndefined();
  let isDone = false;
  const second = commit(2).then(() => {
    isDone = true;
  });
  const seen = new Set<string>();
  while (!isDone) {
    const snapshot = store.snapshot();
    const scanned: number[] = [];
    snapshot?.scan(key(0), key(1), (_, value) => scanned.push(value[0] as number) < 0);
    // The commit can become durable before its callback runs, but get and scan must agree.
    seen.add(`${snapshot?.get(key(0))?.[0]} ${scanned[0]}`);
    snapshot?.close();
    await new Promise(setImmediate);
  }
  await second;
  seen.delete('2 2');
  expect([...seen]).toEqual(['1 1']);
  await store.close();
}, 60_000);

test('a checkpoint waits for its interval unless the memtable is full', async () => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  const put = (at: number): void =>
    store.put(new Uint8Array([at >> 16, (at >> 8) & 255, at & 255, 1]), new Uint8Array(8));
  let completed = 0;
  const commit = (): void => store.commit(() => completed++);
  put(1);
  commit();
  await until(() => completed === 1);
  put(2);
  commit();
  await pause(30);
  expect(completed).toBe(1);
  timers.advance(checkpointLimits.paceMs);
  await until(() => completed === 2);
  for (let at = 0; at < checkpointLimits.putsMax; at++) put(at);
  commit();
  await until(() => completed === 3);
  await store.close();
});

test('the checkpoint of a full memtable excludes the open transaction', async () => {
  const store = openVirtual(new VirtualTime());
  const key = new Uint8Array([1]);
  const commit = (): Promise<unknown> => new Promise((resolve) => store.commit(resolve));
  await commit();
  store.put(key, new Uint8Array(checkpointLimits.bytesMax));
  const full = commit();
  store.put(key, new Uint8Array(1));
  expect(await full).toBeUndefined();
  expect([store.snapshot()?.get(key)?.length, store.get(key)?.length]).toEqual([
    checkpointLimits.bytesMax,
    1,
  ]);
  await store.close();
});

/** How many keys begin with a 7: the range that these tests release. */
function releasedLeft(store: LmdbStateStore): number {
  let count = 0;
  store.scan(new Uint8Array([7]), new Uint8Array([8]), () => ++count > 0);
  return count;
}

test('removing a released range in several transactions does not wait for checkpoints', async () => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  const keyOf = (at: number): Uint8Array => new Uint8Array([7, at >> 8, at & 255]);
  for (let at = 0; at < 3 * storageTuning.releaseKeysMax; at++) store.put(keyOf(at), new Uint8Array(8));
  await new Promise((resolve) => store.commit(resolve));
  store.release(new Uint8Array([7]), new Uint8Array([8]));
  // Keep a commit pending, as under continuous writes.
  store.put(new Uint8Array([9]), new Uint8Array(8));
  store.commit(() => {});
  const left = (): number => releasedLeft(store);
  const pastMs = timers.monoMs();
  for (let before = left(); before > 0; before = left()) {
    timers.advance(storageTuning.releaseDelayMs);
    await until(() => left() <= Math.max(0, before - storageTuning.releaseKeysMin));
  }
  expect(timers.monoMs() - pastMs).toBeLessThan(checkpointLimits.paceMs);
  await store.close();
});

test.each<[string, (store: LmdbStateStore) => void]>([
  [
    'a released range waits for its checkpoint',
    (store) => store.release(new Uint8Array([7]), new Uint8Array([8])),
  ],
  [
    'the memtable has many tombstones',
    (store) => {
      for (let at = 0; at < checkpointLimits.deletionsMax; at++)
        store.delete(new Uint8Array([7, at >> 8, at & 255]));
    },
  ],
])('the checkpoint of a busy memtable is deferred, except while %s', async (_, disturb) => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  const busyPace = (): void => {
    for (let turn = 0; turn < 4; turn++) {
      store.put(new Uint8Array([9]), new Uint8Array(checkpointLimits.busyBytesMin / 4));
      store.commit(() => {});
    }
    timers.advance(checkpointLimits.paceMs);
  };
  await new Promise((resolve) => store.commit(resolve));
  busyPace();
  expect(store.isGathering).toBe(true);
  disturb(store);
  busyPace();
  expect(store.isGathering).toBe(false);
  await store.close();
});

const { releaseVacantBytesMin } = storageTuning;

// The clock is read after every 32 keys.
test.each([
  ['cheap', 4_096, 0, releaseVacantBytesMin],
  ['removed at 256 per slice', 2_560, stateSliceMs / 8, releaseVacantBytesMin],
  ['expensive', 1_024, stateSliceMs, releaseVacantBytesMin],
  ['expensive and disk space is low', 4_096, stateSliceMs, releaseVacantBytesMin - 1],
])('if released keys are %s, one transaction removes %i', async (_, count, clockStepMs, vacantBytes) => {
  const timers = new VirtualTime();
  const store = openVirtual(timers, vacantBytes);
  const stored = 2 * storageTuning.releaseKeysMax;
  for (let at = 0; at < stored; at++) store.put(new Uint8Array([7, at >> 8, at & 255]), new Uint8Array(8));
  await new Promise((resolve) => store.commit(resolve));
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => {
    nowMs += clockStepMs;
    return nowMs;
  });
  store.release(new Uint8Array([7]), new Uint8Array([8]));
  timers.advance(storageTuning.releaseDelayMs);
  await until(() => releasedLeft(store) < stored);
  // This waits for the transaction that has begun.
  await store.close();
  const again = openVirtual(timers);
  expect(stored - releasedLeft(again)).toBe(count);
  await again.close();
});

test('one transaction removes many small released ranges', async () => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  for (let at = 0; at < 200; at++) store.put(new Uint8Array([7, at, 1]), new Uint8Array(8));
  await new Promise((resolve) => store.commit(resolve));
  for (let at = 0; at < 200; at++) store.release(new Uint8Array([7, at]), new Uint8Array([7, at + 1]));
  // Longer than the pause before the first transaction, and shorter than that before a second one.
  timers.advance(1.5 * storageTuning.releaseDelayMs);
  await until(() => releasedLeft(store) === 0);
  await store.close();
});

test('an urgent state commit does not wait for the checkpoint interval', async () => {
  const store = openVirtual(new VirtualTime());
  let completed = 0;
  const commit = (urgency?: 'soon'): void => {
    store.put(new Uint8Array([completed + 1]), new Uint8Array(8));
    store.commit(() => completed++, urgency);
  };
  commit();
  await until(() => completed === 1);
  commit('soon');
  await until(() => completed === 2);
  await store.close();
});

test('closing the store writes the queued commits', async () => {
  const timers = new VirtualTime();
  const store = openVirtual(timers);
  const results: unknown[] = [];
  for (let at = 1; at <= 5; at++) {
    store.put(new Uint8Array([at]), new Uint8Array([at]));
    store.commit((failure) => results.push(failure));
  }
  await store.close();
  expect(results).toEqual([undefined, undefined, undefined, undefined, undefined]);
  const again = openVirtual(timers);
  expect(again.get(new Uint8Array([5]))).toEqual(new Uint8Array([5]));
  await again.close();
});

test('empty and oversized keys fail an assertion', async () => {
  const store = openVirtual(new VirtualTime());
  expect(() => store.put(new Uint8Array(), new Uint8Array())).toThrow(/1 to 1900 bytes/);
  expect(() => store.put(new Uint8Array(1_901), new Uint8Array())).toThrow(/1 to 1900 bytes/);
  store.put(new Uint8Array(1_900).fill(1), new Uint8Array([1]));
  // The key, four words beside it, and the smallest cell.
  expect(store.pendingBytes).toBe(1_900 + 16 + 16);
  const failure = new Promise((resolve) => store.commit(resolve));
  expect(await failure).toBeUndefined();
  expect(store.pendingBytes).toBe(0);
  await store.close();
});

test('a sliced transaction that throws is rolled back', async () => {
  const environment = new LmdbEnvironment(join(directory.path, 'state'));
  const table = environment.table('records');
  const broken = environment.transaction(function* () {
    table.put(new Uint8Array([1]), new Uint8Array([1]));
    yield 0;
    throw new Error('a defect');
  });
  await expect(broken).rejects.toThrow('a defect');
  environment.refresh();
  expect(table.get(new Uint8Array([1]))).toBeUndefined();
  await environment.close();
});
