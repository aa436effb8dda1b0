import { formatCount } from '../../../packages/base/src/index.ts';
import { median, printTable } from './program.ts';

/** `none` is for a count, which must be 0 in every round. `mayBeZero` is for a frequency, such as errors per call. */
export type Target =
  { readonly least: number } | { readonly most: number; readonly mayBeZero?: true } | 'none';

export interface RatioRow {
  readonly name: string;
  /** One per round. */
  readonly values: readonly number[];
  /** The dividend and the divisor of each round. */
  readonly sides?: readonly Sides[];
  readonly target?: Target;
}

type Sides = readonly [measured: number, reference: number];

export function quotients(sides: readonly Sides[]): Pick<RatioRow, 'values' | 'sides'> {
  return { sides, values: sides.map(([measured, reference]) => measured / reference) };
}

/** The round with the median ratio. Its figures divide to that ratio, which the medians of the figures would not. */
export function medianRound<Round>(rounds: readonly Round[], ratioIn: (round: Round) => number): Round {
  const ratios = rounds.map(ratioIn);
  const middle = median(ratios);
  return rounds[ratios.findIndex((ratio) => Object.is(ratio, middle))] as Round;
}

/** Keeps at least three significant digits. */
export function rounded(value: number): string {
  return value < 100 ? value.toPrecision(3) : formatCount(Math.round(value));
}

export const ratioTitles: readonly string[] = ['Median', 'Rounds', 'Target', 'Result'];

function verdict(values: readonly number[], target: Target | undefined): string[] {
  if (target === undefined) return ['', ''];
  if (target === 'none') return ['None', values.every((count) => count === 0) ? 'Met' : 'Not met'];
  const value = median(values);
  // A ratio of 0 or infinity means that one side completed no operation.
  const isValid = (value > 0 || 'mayBeZero' in target) && Number.isFinite(value);
  const [text, isMet] =
    'least' in target
      ? [`At least ${target.least}`, value >= target.least]
      : [`At most ${target.most}`, value <= target.most];
  return [text, isValid && isMet ? 'Met' : 'Not met'];
}

/** Returns one cell for each of `ratioTitles`. */
export function ratioCells({ values, target }: RatioRow): string[] {
  const rounds = values.map((value) => value.toFixed(2)).join(', ');
  return [median(values).toFixed(2), rounds, ...verdict(values, target)];
}

export function printRatios(ratios: readonly RatioRow[]): void {
  const sideTitles = ratios.some(({ sides }) => sides !== undefined) ? ['Measured', 'Reference'] : [];
  const sideCells = ({ sides }: RatioRow): string[] =>
    sides === undefined
      ? sideTitles.map(() => '')
      : medianRound(sides, ([measured, reference]) => measured / reference).map(rounded);
  printTable(
    ['Ratio', ...sideTitles, ...ratioTitles],
    ratios.map((ratio) => [ratio.name, ...sideCells(ratio), ...ratioCells(ratio)]),
  );
}
