import type { ClusterConfig, ClusterStatus } from '@flotilla/client';
import type { LoadPlan } from './load.ts';
import type { OperationsPlan } from './operations.ts';

/** The conditions of a run, which are needed to scale its result to another cluster. */
export interface BenchSetup {
  /** Stores with a voter of a data group. */
  readonly stores: number;
  /** The replicas of the smallest data group. */
  readonly replicas: number;
  /** Stores that lead a data group. */
  readonly leaders: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly readPercent: number;
  /** The limit set by `--rate`. */
  readonly rate?: number | undefined;
}

/**
 * Describes the cluster and the load of a benchmark. Without a status, which not every user may read, the leaders
 * are assumed to be spread.
 */
export function setupOf(
  { groups }: ClusterConfig,
  status: ClusterStatus | undefined,
  { workload, keys, valueBytes }: OperationsPlan,
  { rate }: LoadPlan,
): BenchSetup | undefined {
  if (groups.length === 0) return undefined;
  const stores = new Set(groups.flatMap((group) => group.replicas.map(({ storeId }) => storeId))).size;
  const replicas = Math.min(...groups.map((group) => group.replicas.length));
  const leading = status?.groups.flatMap(({ gid, leader }) => (gid === 0 || leader === '' ? [] : [leader]));
  const leaders = Math.min(new Set(leading).size || groups.length, stores);
  return { stores, replicas, leaders, keys, valueBytes, readPercent: workload.shares.read ?? 0, rate };
}

/** Throws if a setup that was read from a file is invalid. */
export function checkSetup(setup: Partial<BenchSetup> | null): void {
  const check = (name: keyof BenchSetup, least: number, most: number): number => {
    const value = setup?.[name];
    if (value !== undefined && Number.isInteger(value) && value >= least && value <= most) return value;
    throw new Error(`setup.${name} is not a whole number from ${least} to ${most}`);
  };
  const stores = check('stores', 1, 1_024);
  check('replicas', 1, stores);
  check('leaders', 1, stores);
  check('keys', 1, 10_000_000);
  check('valueBytes', 0, 1_048_576);
  check('readPercent', 0, 100);
}
