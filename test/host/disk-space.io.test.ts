import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { hostTuning } from '@flotilla/host';
import { SampledDiskSpace } from '@flotilla/storage';
import { expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

// What the storage counts as free, against the numbers at which a host gives up.

const MIB = 1024 * 1024;
const GROUP = { gid: 1, incarnation: 1 };

/** Of a store whose file system has so much left, with so much idle in the file of its states. */
function freeBytes(availableMiB: number, idleMiB: number): number {
  const sample = { bavail: availableMiB, blocks: 10_000, bsize: MIB };
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue(sample as fs.StatsFs);
  syncBuiltinESMExports();
  const disk = new SampledDiskSpace('data', () => idleMiB * MIB);
  disk.close();
  statfs.mockRestore();
  syncBuiltinESMExports();
  return disk.freeBytes();
}

/** What the file system has left when the store first counts less than `bytes` as free. */
function availableMiBBelow(bytes: number, idleMiB: number): number {
  let availableMiB = 1_024;
  while (freeBytes(availableMiB, idleMiB) >= bytes) availableMiB--;
  return availableMiB;
}

test('a follower that filled its disk until it was deaf takes entries and snapshots again once its state is emptied', () => {
  const bench = new Bench(3).withLeader();
  const [follower] = bench.followers() as [BenchStore];
  // What it had applied by then is still written.
  const leftMiB = availableMiBBelow(hostTuning.diskReserveBytes, 0) - 64;
  follower.freeBytes = freeBytes(leftMiB, 0);
  bench.write('large');
  bench.run(1_000);
  expect(follower.log.span(GROUP).last).toBe(bench.leader().log.span(GROUP).last - 1);

  follower.freeBytes = freeBytes(leftMiB, 5_000);
  bench.run(10_000);
  expect(follower.lines()).toEqual(['large']);
  expect(follower.freeBytes).toBeGreaterThan(hostTuning.diskLowBytes);
});

test('however much is idle in its state, a store is short before it is deaf, and deaf while its log has room', () => {
  const deafMiB = availableMiBBelow(hostTuning.diskReserveBytes, 5_000);
  expect(deafMiB).toBe(hostTuning.diskReserveBytes / MIB - 1);
  expect(availableMiBBelow(hostTuning.diskFullBytes, 5_000)).toBe(deafMiB + 32);
});
