import type { LoadHistory, OperationCounts } from '@flotilla/client';
import { expect, test } from 'vitest';
import { needOf } from './groups.ts';

const IDLE = { reads: 0, writes: 0, commits: 0, multiShardCommits: 0, crossGroupCommits: 0 };

function changeFor(counts: Partial<OperationCounts>, { busy = 0.9, hoursAgo = 24, leader = 's1' } = {}) {
  const sample = { hour: 100, diskBytes: 0, stateBytes: 0, work: 0, utilization: 0 };
  const history: LoadHistory = {
    diskLimitBytes: 1,
    current: sample,
    samples: [{ ...sample, hour: sample.hour - hoursAgo, utilization: busy }],
    lastDay: { ...IDLE, ...counts },
  };
  return needOf(new Map([['s1', history]]), [leader])?.change;
}

const crossing = (count: number) => ({ commits: count, multiShardCommits: count, crossGroupCommits: count });

test('more groups are needed only by a leader that reads have saturated within a day', () => {
  const reads = 1e6;
  expect(changeFor({ reads, writes: 1e5, multiShardCommits: 5_000 })).toBe('more');
  expect([
    changeFor({ reads, writes: 1e5 + 1 }),
    changeFor({ reads, multiShardCommits: 5_001 }),
    changeFor({ reads: 99_999 }),
    changeFor({ reads }, { busy: 0.8 }),
    changeFor({ reads }, { hoursAgo: 25 }),
    changeFor({ reads }, { leader: 's2' }),
  ]).toEqual(Array(6).fill(undefined));
});

test('fewer groups are needed only if many commits cross groups, and reads do not outweigh them', () => {
  expect(changeFor({ ...crossing(1_000), commits: 4_000, reads: 50_000 })).toBe('fewer');
  expect([
    changeFor({ ...crossing(1_000), reads: 50_001 }),
    changeFor({ ...crossing(1_000), commits: 4_001 }),
    changeFor(crossing(999)),
  ]).toEqual(Array(3).fill(undefined));
});

test('no workload needs more groups with one group, and fewer with several', () => {
  const seen = new Set<string>();
  for (let reads = 1; reads < 1e9; reads *= 1.5) {
    for (const groups of [2, 3, 9]) {
      const withOne = changeFor({ ...crossing(10_000), crossGroupCommits: 0, reads });
      const crossGroupCommits = 10_000 * (1 - 1 / groups);
      // A scan is one read in each group.
      for (const each of [reads, reads * groups])
        seen.add(`${withOne} ${changeFor({ ...crossing(10_000), crossGroupCommits, reads: each })}`);
    }
  }
  expect([...seen]).toEqual(expect.arrayContaining(['more more', 'undefined fewer']));
  expect(seen).not.toContain('more fewer');
});
