import type { Measurement } from '../lib/load.ts';
import { barsSvg } from '../lib/plot.ts';
import { printTable } from '../lib/program.ts';
import { medianRound, rounded } from '../lib/ratios.ts';
import { type CaseName, type Plan, type Workload, workloadNames } from './plan.ts';

export type Results = ReadonlyMap<CaseName, Measurement>;
/** The measured system, and its reference. */
export type Pair<T> = readonly [T, T];

interface Comparison {
  /** From the round with the median ratio. */
  readonly sides: Pair<Measurement>;
  readonly ratioCells: readonly [median: string, rounds: string];
}

function compare(rounds: readonly Pair<Measurement | undefined>[], field: keyof Measurement): Comparison {
  const pairs = rounds as readonly Pair<Measurement>[];
  const ratioIn = ([of, to]: Pair<Measurement>): number => of[field] / to[field];
  const sides = medianRound(pairs, ratioIn);
  return {
    sides,
    ratioCells: [ratioIn(sides).toFixed(2), pairs.map((pair) => ratioIn(pair).toFixed(2)).join(', ')],
  };
}

function compareWorkloads(plan: Plan, rounds: readonly Pair<Results>[]): [Workload, Comparison][] {
  return (Object.keys(workloadNames) as Workload[])
    .filter((each) => plan.workloads.includes(each))
    .map((each) => [
      each,
      compare(
        rounds.map(([of, to]) => [of.get(each), to.get(each)]),
        'opsPerSecond',
      ),
    ]);
}

export function printWorkloads(plan: Plan, names: readonly string[], rounds: readonly Pair<Results>[]): void {
  const rows = compareWorkloads(plan, rounds).map(([workload, { sides, ratioCells }]) => [
    workloadNames[workload],
    ...sides.map(({ opsPerSecond }) => `${rounded(opsPerSecond)}/s`),
    ...ratioCells,
    ...sides.map(({ p99Ms }) => `${rounded(p99Ms)} ms`),
  ]);
  if (rows.length > 0)
    printTable(['Workload', ...names, 'Ratio', 'Rounds', ...names.map((name) => `p99, ${name}`)], rows);
}

const twoClientRows = [
  [
    'Puts of a bulk writer beside a light client',
    'writer beside light',
    'writer alone',
    'opsPerSecond',
    '/s',
  ],
  ['Median put of a light client beside a greedy one', 'light beside greedy', 'light alone', 'p50Ms', ' ms'],
] as const;

export function printTwoClients(name: string, rounds: readonly Results[]): void {
  const rows = twoClientRows
    .filter(([, beside]) => rounds[0]?.has(beside))
    .map(([title, beside, alone, field, unit]) => {
      const { sides, ratioCells } = compare(
        rounds.map((round) => [round.get(beside), round.get(alone)]),
        field,
      );
      return [
        title,
        ...sides.map((side) => `${rounded(side[field])}${unit}`),
        ...ratioCells,
        ...sides.map(({ p99Ms }) => `${rounded(p99Ms)} ms`),
      ];
    });
  if (rows.length > 0)
    printTable([name, 'Beside', 'Alone', 'Ratio', 'Rounds', 'p99, beside', 'p99, alone'], rows);
}

export function workloadsSvg(plan: Plan, names: readonly string[], rounds: readonly Pair<Results>[]): string {
  return barsSvg({
    title: `Operations per second, ${plan.connections} clients of one caller each`,
    names,
    groups: compareWorkloads(plan, rounds).map(([workload, { sides }]) => ({
      label: workloadNames[workload],
      values: sides.map(({ opsPerSecond }) => opsPerSecond),
    })),
  });
}
