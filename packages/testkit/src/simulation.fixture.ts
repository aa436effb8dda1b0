import { report } from './report.ts';
import { type SimulationResult, simulate } from './simulation.ts';
import type { SimulationOptions } from './simulation-input.ts';

/** Clusters that move shards have twice as many stores, so their runs are shorter. */
export const MOVING: Omit<SimulationOptions, 'seed'> = { seconds: 12, movesMs: 600 };
/** The seeds 1 to 40, in the order in which a test looks for one that exposes a sabotage. The first has short runs. */
export const SABOTAGE_SEEDS: readonly number[] = [
  ...new Set([12, ...Array.from({ length: 40 }, (_, at) => at + 1)]),
];

export function run(options: SimulationOptions): SimulationResult {
  const result = simulate(options);
  if (result.failure !== undefined) throw new Error(report(options, result));
  return result;
}
