import { plural } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import type { BenchFile } from '../../measure/bench/result.ts';
import type { BenchSetup } from '../../measure/bench/setup.ts';
import { type WorkloadName, workloads } from '../../measure/bench/workloads.ts';

/** A benchmark result that sizing can rely on. */
export interface Measurement extends BenchSetup {
  readonly path: string;
  readonly opsPerSecond: number;
  readonly warnings: readonly string[];
}

/** The defaults of `dev` and `bench`. */
export const defaultSetup = { stores: 3, replicas: 3, leaders: 1, keys: 100_000, valueBytes: 128 } as const;

/** Throws if the run does not measure the rate of single reads and writes. */
export function measurementOf(path: string, { result, setup }: BenchFile): Measurement {
  const { workload, opsPerSecond, errors } = result;
  const { read = 0, write = 0, insert = 0 } = workloads[workload as WorkloadName]?.shares ?? {};
  if (read + write + insert !== 100) {
    throw new CommandFailure(
      `${path} measures the workload ${JSON.stringify(workload)}: use put, get or mix`,
    );
  }
  if (!Number.isFinite(opsPerSecond) || opsPerSecond < 1) {
    throw new CommandFailure(
      `${path} has no successful operations: repeat the benchmark on a healthy cluster`,
    );
  }
  const warnings: string[] = [];
  if (errors > 0) warnings.push(`${path} has ${plural(errors, 'error')}, so its rate may not be sustainable`);
  if (setup === undefined)
    warnings.push(`${path} does not describe its setup: assuming the defaults of dev and bench`);
  if (setup?.rate !== undefined)
    warnings.push(`${path} was limited by --rate, so fewer stores may be enough`);
  return { ...(setup ?? { ...defaultSetup, readPercent: read }), path, opsPerSecond, warnings };
}
