import { formatCount } from '../../../packages/base/src/index.ts';
import { tableLines } from '../../../packages/cli/src/text/table.ts';
import { median, printLine } from '../program.ts';
import type { Measurement } from './load.ts';
import type { Ratio, Suite } from './suites.ts';

/** The measurements of each system, by case name. */
export type Round = Readonly<Record<'flotilla' | 'etcd', Record<string, Measurement>>>;

export interface RatioRow extends Pick<Ratio, 'name' | 'target'> {
  /** One per round. */
  readonly values: readonly number[];
}

/** Divides within each round, because machine speed varies between rounds. */
export function ratioRow({ field, of, to, ...labels }: Ratio, rounds: readonly Round[]): RatioRow {
  const values = rounds.map(({ flotilla, etcd }) => {
    const value = (flotilla[of.name] as Measurement)[field];
    if (to === undefined) return value;
    return value / ((to === 'etcd' ? etcd[of.name] : flotilla[to.name]) as Measurement)[field];
  });
  return { ...labels, values };
}

export function printTable(titles: readonly string[], rows: readonly (readonly string[])[]): void {
  const columns = titles.map((title, at) => ({ title, align: at === 0 ? 'left' : 'right' }) as const);
  for (const line of [...tableLines(columns, rows), '']) printLine(line);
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
  printTable(['', '', 'ops/s', 'p50 ms', 'p99 ms', 'callers served'], rows);
}

function verdict(value: number, target: Ratio['target']): string[] {
  if (target === undefined) return ['', ''];
  // A latency of 0 means that no operation completed.
  const [text, isMet] =
    'least' in target
      ? [`at least ${target.least}`, value >= target.least]
      : [`at most ${target.most}`, value > 0 && value <= target.most];
  return [text, isMet ? 'met' : 'not met'];
}

export function printRatios(ratios: readonly RatioRow[]): void {
  const rows = ratios.map(({ name, values, target }) => [
    name,
    median(values).toFixed(2),
    values.map((value) => value.toFixed(2)).join(' '),
    ...verdict(median(values), target),
  ]);
  printTable(['', 'median', 'rounds', 'target', ''], rows);
}
