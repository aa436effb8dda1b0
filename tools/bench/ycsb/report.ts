import { formatCount } from '../../../packages/base/src/index.ts';
import { barsSvg } from '../lib/plot.ts';
import { printTable, progress } from '../lib/program.ts';
import type { Slice } from '../slices/interleave.ts';
import {
  comparisonCells,
  cpuShareCell,
  diskReads,
  figureCell,
  figureIn,
  idleCoresCell,
  type Metric,
  medianLatency,
  p99Cell,
  type Rounds,
  rate,
  ratioCell,
  totalCpu,
} from '../slices/metrics.ts';
import type { Row } from './rows.ts';

/** One row of one round, with the slices of each subject. */
interface RowResult {
  readonly row: Row;
  readonly cold: readonly Slice[][];
  readonly warm: readonly Slice[][];
}

/** Collects the slices of all rounds, and compares the first subject with each of the others. */
export class Report {
  readonly #names: readonly string[];
  readonly #rows: readonly Row[];
  readonly #results: RowResult[] = [];

  constructor(names: readonly string[], rows: readonly Row[]) {
    this.#names = names;
    this.#rows = rows;
  }

  /** Also reports the row's figures over all rounds so far. */
  add(result: RowResult): void {
    this.#results.push(result);
    for (const [subject, name] of [...this.#names.entries()].slice(1))
      for (const cells of this.#comparisons(result.row, subject))
        progress(`to ${name}: | ${cells.join(' | ')} |`);
  }

  print(): void {
    const [first = ''] = this.#names;
    for (const [subject, name] of [...this.#names.entries()].slice(1))
      printTable(
        ['Workload', first, name, 'Ratio, warm', 'Ratio, cold', 'Ratio of CPU time'],
        this.#rows.flatMap((row) => this.#comparisons(row, subject)),
      );
    printTable(
      [
        'Workload',
        'Subject',
        'Cold',
        'Warm',
        'p99',
        'CPU per operation',
        'Servers',
        'Deferred',
        'Cores when idle',
        'Disk reads per operation',
      ],
      this.#rows.flatMap((row) =>
        this.#names.map((name, subject) => [
          subject === 0 ? row.title : '',
          name,
          ...this.#details(row, subject),
        ]),
      ),
    );
    printTable(
      ['Peak memory', 'Three servers', 'Client'],
      this.#names.map((name, subject) => [
        name,
        this.#peak(subject, 'serversMiB'),
        this.#peak(subject, 'clientMiB'),
      ]),
    );
  }

  /** Plots the warm rates of the first two subjects. */
  svg(connections: number): string {
    const names = this.#names.slice(0, 2);
    return barsSvg({
      title: `Operations per second, ${connections} clients of one caller each`,
      names,
      groups: this.#rows
        .filter(({ callers }) => callers === undefined)
        .map((row) => ({
          label: row.title,
          values: names.map((_, subject) => figureIn(rate, this.#slices(row, subject).warm)),
        })),
    });
  }

  #slices(row: Row, subject: number): Record<'cold' | 'warm', Rounds> {
    const rounds = this.#results.filter((result) => result.row === row);
    return {
      cold: rounds.map(({ cold }) => cold[subject] ?? []),
      warm: rounds.map(({ warm }) => warm[subject] ?? []),
    };
  }

  #comparisons(row: Row, subject: number): string[][] {
    const [ours, theirs] = [this.#slices(row, 0), this.#slices(row, subject)];
    const cellsOf = (metric: Metric): string[] => [
      ...comparisonCells(metric, ours.warm, theirs.warm),
      ratioCell(metric, ours.cold, theirs.cold),
    ];
    const rates = [row.title, ...cellsOf(rate), ratioCell(totalCpu, ours.warm, theirs.warm)];
    return row.callers === 1 ? [rates, [`${row.title}, median latency`, ...cellsOf(medianLatency)]] : [rates];
  }

  #details(row: Row, subject: number): string[] {
    const { cold, warm } = this.#slices(row, subject);
    const shares = (['serverMs', 'deferredMs'] as const).map((part) => cpuShareCell(part, warm));
    return [
      figureCell(rate, cold),
      figureCell(rate, warm),
      p99Cell(warm),
      figureCell(totalCpu, warm),
      ...shares,
      idleCoresCell(warm),
      figureCell(diskReads, warm),
    ];
  }

  #peak(subject: number, field: 'serversMiB' | 'clientMiB'): string {
    const slices = this.#rows.flatMap((row) => Object.values(this.#slices(row, subject)).flat(2));
    return `${formatCount(Math.max(...slices.map((slice) => slice[field])))} MiB`;
  }
}
