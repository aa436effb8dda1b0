import type { Distribution } from './key-choice.ts';

/** Operation types. The shares of a workload sum to 100. */

const actions = [
  'read',
  'write',
  'append',
  'insert',
  'scan',
  'readAndWrite',
  'transfer',
  'watchedWrite',
] as const;
export type Action = (typeof actions)[number];

export interface Workload {
  readonly shares: Readonly<Partial<Record<Action, number>>>;
  readonly distribution: Distribution;
}

const uniform = (shares: Workload['shares']): Workload => ({ shares, distribution: 'uniform' });
const zipfian = (shares: Workload['shares']): Workload => ({ shares, distribution: 'zipfian' });

export type WorkloadName =
  'put' | 'get' | 'mix' | 'append' | 'scan' | 'txn' | 'watch' | `ycsb-${'a' | 'b' | 'c' | 'd' | 'e' | 'f'}`;

/** The ycsb-* workloads follow the Yahoo! Cloud Serving Benchmark (Cooper et al., SoCC 2010). */
export const workloads: Readonly<Record<WorkloadName, Workload>> = {
  put: uniform({ write: 100 }),
  get: uniform({ read: 100 }),
  mix: uniform({ read: 50, write: 50 }),
  append: uniform({ append: 100 }),
  scan: uniform({ scan: 100 }),
  txn: uniform({ transfer: 100 }),
  watch: uniform({ watchedWrite: 100 }),
  'ycsb-a': zipfian({ read: 50, write: 50 }),
  'ycsb-b': zipfian({ read: 95, write: 5 }),
  'ycsb-c': zipfian({ read: 100 }),
  'ycsb-d': { shares: { read: 95, insert: 5 }, distribution: 'latest' },
  'ycsb-e': zipfian({ scan: 95, insert: 5 }),
  'ycsb-f': zipfian({ read: 50, readAndWrite: 50 }),
};

/** Returns a lookup table with one entry per percent. */
export function actionTable({ shares }: Workload): readonly Action[] {
  return actions.flatMap((action) => new Array<Action>(shares[action] ?? 0).fill(action));
}

/** Whether the workload reads, and so needs preloaded keys. */
export function needsPreload({ shares }: Workload): boolean {
  return (shares.read ?? 0) + (shares.scan ?? 0) + (shares.readAndWrite ?? 0) + (shares.transfer ?? 0) > 0;
}
