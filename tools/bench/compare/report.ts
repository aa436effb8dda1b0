import { formatCount } from '../../../packages/base/src/index.ts';
import type { Measurement } from '../load.ts';
import { median, printTable } from '../program.ts';
import { ratioCells, ratioTitles } from '../ratios.ts';
import type { StoreMeasurement } from './flotilla.ts';
import type { Case, Row } from './rows.ts';

/** etcd's use of CPU and disk is not measured. */
export type Found = Measurement & Partial<StoreMeasurement>;
export type Round = ReadonlyMap<Case, Found>;

const rounded = (value: number): string =>
  value < 100 ? value.toPrecision(3) : formatCount(Math.round(value));

const formats: Readonly<Record<Row['field'] | 'maxMs', (value: number) => string>> = {
  opsPerSecond: (value) => `${rounded(value)}/s`,
  p50Ms: (value) => `${rounded(value)} ms`,
  p99Ms: (value) => `${rounded(value)} ms`,
  maxMs: (value) => `${rounded(value)} ms`,
  busiestUs: (value) => `${rounded(value)} µs`,
};

export function describe({ subject, load }: Case, found: Found): string {
  const cpu = found.busiestUs === undefined ? '' : `, busiest store ${formats.busiestUs(found.busiestUs)}/op`;
  const disk = found.diskReadMib === undefined ? '' : `, ${Math.round(found.diskReadMib)} MiB read from disk`;
  const latencies = (['p50Ms', 'p99Ms', 'maxMs'] as const).map(
    (field) => `${field.slice(0, 3)} ${formats[field](found[field])}`,
  );
  const rate = formats.opsPerSecond(found.opsPerSecond);
  return `${subject.name}, ${load.workload} x ${load.callers}: ${rate}, ${latencies.join(', ')}${cpu}${disk}`;
}

/** Divides within each round, because machine speed varies between rounds. */
export function printRows(rows: readonly Row[], rounds: readonly Round[]): void {
  const lines = rows.map((row) => {
    const valueIn = (round: Round, each: Case): number => round.get(each)?.[row.field] ?? Number.NaN;
    const sides = [row.of, row.to].map((each) =>
      formats[row.field](median(rounds.map((round) => valueIn(round, each)))),
    );
    const values = rounds.map((round) => valueIn(round, row.of) / valueIn(round, row.to));
    return [row.name, ...sides, ...ratioCells({ ...row, values })];
  });
  printTable(['Ratio', 'Measured', 'Reference', ...ratioTitles], lines);
}
