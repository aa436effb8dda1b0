import { median, printTable } from './program.ts';

/** `none` is for a count, which must be 0 in every round. */
export type Target = { readonly least: number } | { readonly most: number } | 'none';

export interface RatioRow {
  readonly name: string;
  /** One per round. */
  readonly values: readonly number[];
  readonly target?: Target;
}

export const ratioTitles: readonly string[] = ['Median', 'Rounds', 'Target', 'Result'];

function verdict(values: readonly number[], target: Target | undefined): string[] {
  if (target === undefined) return ['', ''];
  if (target === 'none') return ['None', values.every((count) => count === 0) ? 'Met' : 'Not met'];
  const value = median(values);
  // A ratio of 0 or infinity means that one side completed no operation.
  const isValid = value > 0 && Number.isFinite(value);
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
  printTable(
    ['Ratio', ...ratioTitles],
    ratios.map((ratio) => [ratio.name, ...ratioCells(ratio)]),
  );
}
