import type { LoadHistory, OperationCounts } from '@flotilla/client';

/** Sums the operations of the last day. */
export function totalOperations(histories: Iterable<LoadHistory>): OperationCounts {
  const all = [...histories].map(({ lastDay }) => lastDay);
  const sum = (name: keyof OperationCounts): number => all.reduce((total, each) => total + each[name], 0);
  return {
    reads: sum('reads'),
    writes: sum('writes'),
    commits: sum('commits'),
    multiShardCommits: sum('multiShardCommits'),
    crossGroupCommits: sum('crossGroupCommits'),
  };
}

export function percentText(share: number): string {
  return `${Math.round(100 * share)}%`;
}
