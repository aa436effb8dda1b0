import type { ClusterConfig } from '@flotilla/client';
import type { LoadPlan } from './load.ts';
import type { OperationsPlan } from './operations.ts';

/** The conditions of a run, which are needed to scale its result to another cluster. */
export interface BenchSetup {
  /** Stores with a voter of a data group. */
  readonly stores: number;
  /** Of the smallest data group. */
  readonly replicas: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly readPercent: number;
  /** The limit set by `--rate`. */
  readonly rate?: number | undefined;
}

export function setupOf(
  { groups }: ClusterConfig,
  { workload, keys, valueBytes }: OperationsPlan,
  { rate }: LoadPlan,
): BenchSetup | undefined {
  if (groups.length === 0) return undefined;
  const stores = new Set(groups.flatMap((group) => group.replicas.map(({ storeId }) => storeId))).size;
  const replicas = Math.min(...groups.map((group) => group.replicas.length));
  return { stores, replicas, keys, valueBytes, readPercent: workload.shares.read ?? 0, rate };
}

/** Throws if a setup that was read from a file is invalid. */
export function checkSetup(setup: Partial<BenchSetup> | null): void {
  const check = (name: keyof BenchSetup, least: number, most: number): number => {
    const value = setup?.[name];
    if (value !== undefined && Number.isInteger(value) && value >= least && value <= most) return value;
    throw new Error(`setup.${name} is not a whole number from ${least} to ${most}`);
  };
  check('replicas', 1, check('stores', 1, 1_024));
  check('keys', 1, 10_000_000);
  check('valueBytes', 0, 1_048_576);
  check('readPercent', 0, 100);
}
