import { formatBytes, formatCount } from '../../../packages/base/src/index.ts';
import type { Measurement } from '../lib/load.ts';
import { printTable, progress } from '../lib/program.ts';
import { medianRound, ratioCells, ratioTitles, rounded } from '../lib/ratios.ts';
import type { Case, Row } from './cases.ts';

export interface Found extends Omit<Measurement, 'served'> {
  readonly diskBytesPerOp: number;
  readonly busiestUs?: number;
  /** Reads that the mode `slow` delayed. */
  readonly delayedPerOp?: number;
  /** Operations of the second client. */
  readonly besidePerSecond?: number;
  /** Per store. */
  readonly tableBytes?: number;
}

export type Round = ReadonlyMap<Case, Found>;

const formats: Readonly<Record<keyof Found, (value: number) => string>> = {
  opsPerSecond: (value) => `${rounded(value)}/s`,
  p50Ms: (value) => `${rounded(value)} ms`,
  p99Ms: (value) => `${rounded(value)} ms`,
  maxMs: (value) => `${rounded(value)} ms`,
  busiestUs: (value) => `${rounded(value)} µs`,
  diskBytesPerOp: (value) => `${formatCount(Math.round(value))} B`,
  delayedPerOp: rounded,
  besidePerSecond: (value) => `${rounded(value)}/s`,
  tableBytes: (value) => formatBytes(Math.round(value)),
};

const labels: readonly (readonly [keyof Found, string])[] = [
  ['p50Ms', 'p50'],
  ['p99Ms', 'p99'],
  ['maxMs', 'max'],
  ['busiestUs', 'CPU of the busiest store/op'],
  ['diskBytesPerOp', 'disk reads/op'],
  ['delayedPerOp', 'delayed reads/op'],
  ['besidePerSecond', 'second client'],
  ['tableBytes', 'tables'],
];

export function describe({ subject, load, disk }: Case, found: Found): string {
  const details = labels.flatMap(([field, label]) => {
    const value = found[field];
    return value === undefined ? [] : [`${label} ${formats[field](value)}`];
  });
  const workload = `${disk === undefined ? '' : `${disk} `}${load.workload} x ${load.callers}`;
  return `${subject.name}, ${workload}: ${formats.opsPerSecond(found.opsPerSecond)}, ${details.join(', ')}`;
}

const valueIn = (round: Round, each: Case, field: keyof Found): number =>
  round.get(each)?.[field] ?? Number.NaN;

/** Divides within a round, because machine speed varies between rounds. */
const ratioIn = (round: Round, { of, to, field }: Row): number =>
  valueIn(round, of, field) / valueIn(round, to, field);

/** Reports the ratios that the measurement of `latest` has completed. */
export function reportRatios(rows: readonly Row[], latest: Case, round: Round): void {
  for (const row of rows) {
    const sides = [row.of, row.to];
    if (sides.includes(latest) && sides.every((each) => round.has(each)))
      progress(`    ${row.name}: ${ratioIn(round, row).toFixed(2)}`);
  }
}

export function printRows(rows: readonly Row[], rounds: readonly Round[]): void {
  const lines = rows.map((row) => {
    const shown = medianRound(rounds, (round) => ratioIn(round, row));
    const sides = (field: keyof Found): string[] =>
      [row.of, row.to].map((each) => formats[field](valueIn(shown, each, field)));
    const reads = row.field === 'tableBytes' ? '' : sides('diskBytesPerOp').join('; ');
    const values = rounds.map((round) => ratioIn(round, row));
    return [row.name, ...sides(row.field), reads, ...ratioCells({ ...row, values })];
  });
  printTable(['Ratio', 'Measured', 'Reference', 'Disk reads per operation', ...ratioTitles], lines);
}
