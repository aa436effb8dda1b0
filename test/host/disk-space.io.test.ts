import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { hostTuning } from '@flotilla/host';
import { SampledDiskSpace } from '@flotilla/storage';
import { expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

// Checks the free space that storage reports against the host's disk thresholds.

const MIB = 1024 * 1024;
const GROUP = { gid: 1, incarnation: 1 };

/** Returns the reported free space, given the space available in the file system. */
function freeBytes(availableMiB: number, sizes: Partial<fs.StatsFs> = {}): number {
  const sample = { bavail: availableMiB, blocks: 10_000, bsize: MIB, ...sizes };
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue(sample as fs.StatsFs);
  syncBuiltinESMExports();
  const disk = new SampledDiskSpace('data');
  disk.close();
  statfs.mockRestore();
  syncBuiltinESMExports();
  return disk.freeBytes();
}

test('free space does not depend on the preferred transfer size', () => {
  expect(freeBytes(1_000, { frsize: MIB, bsize: 256 * MIB })).toBe(freeBytes(1_000));
});

test('a follower stops accepting entries with 256 MiB left, and accepts them again once there is space', () => {
  const bench = new Bench(3).withLeader();
  const [follower] = bench.followers() as [BenchStore];
  follower.freeBytes = freeBytes(255);
  bench.write('large');
  bench.run(1_000);
  expect(follower.log.span(GROUP).last).toBe(bench.leader().log.span(GROUP).last - 1);

  follower.freeBytes = freeBytes(256);
  bench.run(10_000);
  expect(follower.lines()).toEqual(['large']);
});

test.each(['log', 'state'] as const)('stores outlast minutes of waiting for space for the %s', (part) => {
  const bench = new Bench(3).withLeader();
  const leader = bench.leader();
  const stores = [leader, ...bench.followers()];
  for (const store of stores) store[part].stall();
  leader.propose('a');
  bench.run(100);
  for (const store of stores) Object.assign(store, { freeBytes: 0, isDiskExhausted: true });
  bench.run(2 * hostTuning.stateStuckMs);
  expect(bench.leader()).toBe(leader);
  expect(leader.events.filter((event) => event.includes('disk'))).toEqual(['disk-exhausted {}']);

  for (const store of stores) Object.assign(store, { freeBytes: 1e12, isDiskExhausted: false });
  bench.run(1_000);
  for (const store of stores) store[part].resume();
  bench.run(2_000);
  bench.write('b');
  expect(bench.settle()).toEqual(['a', 'b']);
  expect(stores.flatMap(({ fatal }) => fatal)).toEqual([]);
});
