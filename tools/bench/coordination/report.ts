import { formatCount } from '../../../packages/base/src/index.ts';
import type { Measurement } from '../load.ts';
import { median, printTable } from '../program.ts';
import type { RatioRow } from '../ratios.ts';
import type { Ratio, Suite } from './suites.ts';

/** The measurements of each system, by case name. */
export type Round = Readonly<Record<'flotilla' | 'etcd', Record<string, Measurement>>>;

/** Divides within each round, because machine speed varies between rounds. */
export function ratioRow({ field, of, to, ...labels }: Ratio, rounds: readonly Round[]): RatioRow {
  const values = rounds.map(({ flotilla, etcd }) => {
    const value = (flotilla[of.name] as Measurement)[field];
    if (to === undefined) return value;
    return value / ((to === 'etcd' ? etcd[of.name] : flotilla[to.name]) as Measurement)[field];
  });
  return { ...labels, values };
}

export function printMeasurements({ cases }: Suite, rounds: readonly Round[]): void {
  const rows = cases.flatMap(({ name }) =>
    (['flotilla', 'etcd'] as const).flatMap((system) => {
      const found = rounds.flatMap((round) => round[system][name] ?? []);
      if (found.length === 0) return [];
      const of = (field: keyof Measurement): number => median(found.map((each) => each[field]));
      const decimals = [of('p50Ms'), of('p99Ms'), of('served')].map((each) => each.toFixed(2));
      return [[name, system, formatCount(Math.round(of('opsPerSecond'))), ...decimals]];
    }),
  );
  printTable(['Case', 'System', 'ops/s', 'p50 ms', 'p99 ms', 'callers served'], rows);
}
