import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { hostTuning } from '@flotilla/host';
import { SampledDiskSpace } from '@flotilla/storage';
import { expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

// Checks the free space that storage reports against the host's disk thresholds.

const MIB = 1024 * 1024;
const GROUP = { gid: 1, incarnation: 1 };

/**
 * Returns the reported free space, given the space available in the file system and reusable in the state
 * file.
 */
function freeBytes(availableMiB: number, idleMiB: number, sizes: Partial<fs.StatsFs> = {}): number {
  const sample = { bavail: availableMiB, blocks: 10_000, bsize: MIB, ...sizes };
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue(sample as fs.StatsFs);
  syncBuiltinESMExports();
  const disk = new SampledDiskSpace('data', () => idleMiB * MIB);
  disk.close();
  statfs.mockRestore();
  syncBuiltinESMExports();
  return disk.freeBytes();
}

/** Returns the file system's available space at which the reported free space first falls below `bytes`. */
function availableMiBBelow(bytes: number, idleMiB: number): number {
  let availableMiB = 1_024;
  while (freeBytes(availableMiB, idleMiB) >= bytes) availableMiB--;
  return availableMiB;
}

test('free space does not depend on the preferred transfer size', () => {
  expect(freeBytes(1_000, 0, { frsize: MIB, bsize: 256 * MIB })).toBe(freeBytes(1_000, 0));
});

test('a follower with a full disk accepts entries and snapshots again once its state is emptied', () => {
  const bench = new Bench(3).withLeader();
  const [follower] = bench.followers() as [BenchStore];
  // Entries that are already applied still get written.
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

test('despite reusable state space, a store rejects writes first, then appends, before its disk fills', () => {
  const reserveMiB = availableMiBBelow(hostTuning.diskReserveBytes, 5_000);
  expect(reserveMiB).toBe(hostTuning.diskReserveBytes / MIB - 1);
  expect(availableMiBBelow(hostTuning.diskFullBytes, 5_000)).toBe(reserveMiB + 32);
});
