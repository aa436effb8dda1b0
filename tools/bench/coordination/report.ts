import { formatCount } from '../../../packages/base/src/index.ts';
import type { Measurement } from '../lib/load.ts';
import { median, printTable } from '../lib/program.ts';
import { quotients, type RatioRow } from '../lib/ratios.ts';
import { RELEASE } from '../lib/release.ts';
import type { Found } from './flotilla.ts';
import type { Case, Ratio, System } from './suites.ts';

/** The measurements of each system, by case name. */
export type Round = Readonly<Record<System, Record<string, Found>>>;

/** Divides within each round, because machine speed varies between rounds. */
export function ratioRow({ field, of, to, ...labels }: Ratio, rounds: readonly Round[]): RatioRow {
  const figure = (round: Round, system: System, { name }: Case): number =>
    round[system][name]?.[field] ?? Number.NaN;
  if (to === undefined) return { ...labels, values: rounds.map((round) => figure(round, 'flotilla', of)) };
  const reference = (round: Round): number =>
    typeof to === 'string' ? figure(round, to, of) : figure(round, 'flotilla', to);
  return {
    ...labels,
    ...quotients(rounds.map((round) => [figure(round, 'flotilla', of), reference(round)])),
  };
}

export function printMeasurements(cases: readonly Case[], rounds: readonly Round[]): void {
  const rows = cases.flatMap(({ name }) =>
    (['flotilla', 'etcd', RELEASE] as const).flatMap((system) => {
      const found = rounds.flatMap((round) => round[system][name] ?? []);
      if (found.length === 0) return [];
      const of = (field: keyof Measurement): number => median(found.map((each) => each[field]));
      const decimals = [of('p50Ms'), of('p99Ms'), of('served')].map((each) => each.toFixed(2));
      return [[name, system, formatCount(Math.round(of('opsPerSecond'))), ...decimals]];
    }),
  );
  printTable(['Case', 'System', 'ops/s', 'p50 ms', 'p99 ms', 'callers served'], rows);
}
