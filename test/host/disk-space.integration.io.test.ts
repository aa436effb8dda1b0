import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { hostTuning } from '@flotilla/host';
import { SampledDiskSpace } from '@flotilla/storage';
import { expect, test, vi } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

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
  const cluster = new HostCluster(3).withLeader();
  const [follower] = cluster.followers() as [HostStore];
  follower.freeBytes = freeBytes(255);
  cluster.write('large');
  cluster.run(1_000);
  expect(follower.log.span(GROUP).last).toBe(cluster.leader().log.span(GROUP).last - 1);

  follower.freeBytes = freeBytes(256);
  cluster.run(10_000);
  expect(follower.lines()).toEqual(['large']);
});

test.each(['log', 'state'] as const)('stores outlast minutes of waiting for space for the %s', (part) => {
  const cluster = new HostCluster(3).withLeader();
  const leader = cluster.leader();
  const stores = [leader, ...cluster.followers()];
  for (const store of stores) store[part].stall();
  leader.propose('a');
  cluster.run(100);
  for (const store of stores) Object.assign(store, { freeBytes: 0, isDiskExhausted: true });
  cluster.run(2 * hostTuning.stateStuckMs);
  expect(cluster.leader()).toBe(leader);
  expect(leader.events.filter((event) => event.includes('disk'))).toEqual(['disk-exhausted {}']);

  for (const store of stores) Object.assign(store, { freeBytes: 1e12, isDiskExhausted: false });
  cluster.run(1_000);
  for (const store of stores) store[part].resume();
  cluster.run(2_000);
  cluster.write('b');
  expect(cluster.settle()).toEqual(['a', 'b']);
  expect(stores.flatMap(({ fatal }) => fatal)).toEqual([]);
});
