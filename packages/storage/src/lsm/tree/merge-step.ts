import { compareBytes, must } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import { higherKey, isEmptyRange, lowerKey, overlaps } from '../keys.ts';
import {
  bytesOf,
  dataBytesOf,
  firstEndingAbove,
  overlapping,
  type Slice,
  type SortedRun,
} from './version.ts';

/** A table below this fraction of the full size is rewritten together with its neighbours. */
export const SMALL_TABLE: number = 1 / 4;

/** One bounded part of a merge. With `moved`, these slices only change their run; otherwise the range is rewritten. */
export interface MergeStep {
  readonly range: KeyRange;
  readonly moved: readonly Slice[] | undefined;
}

interface StepRules {
  readonly dropsTombstones: boolean;
  readonly tableBytes: number;
  /** A table of an older format is rewritten in any case. */
  readonly formatMin: number;
  readonly excluded: readonly KeyRange[];
}

/**
 * The first step that merges `runs`, newest first, within a range. Undefined if nothing is left to do there. With
 * `dropsTombstones`, no older run exists. No step overlaps an `excluded` range. These are in order.
 */
export function nextStep(
  runs: readonly SortedRun[],
  { from: start, to }: KeyRange,
  rules: StepRules,
): MergeStep | undefined {
  let from = start;
  for (const skipped of rules.excluded) {
    const step = firstStep(runs, { from, to: lowerKey(to, skipped.from) }, rules);
    if (step !== undefined) return step;
    from = higherKey(from, skipped.to);
  }
  return firstStep(runs, { from, to }, rules);
}

function firstStep(
  runs: readonly SortedRun[],
  { from: start, to }: KeyRange,
  { dropsTombstones, tableBytes, formatMin, excluded }: StepRules,
): MergeStep | undefined {
  /** A large table that overlaps no other need not be rewritten. */
  const movable = (run: SortedRun, at: number): MergeStep | undefined => {
    const first = run.slices[at] as Slice;
    const table = must(first.table, 'corrupt ranges are excluded');
    if (first.start > 0 || table.format < formatMin) return undefined;
    if (dropsTombstones && table.tombstones > 0) return undefined;
    let end = at + 1;
    while (run.slices[end]?.table?.number === table.number) end++;
    const moved = run.slices.slice(at, end);
    if (Math.max(table.bytes, dataBytesOf(moved)) < SMALL_TABLE * tableBytes) return undefined;
    // What the entries replaced was released. Only a rewrite corrects their count.
    if (dropsTombstones && moved.some(({ usage }) => (usage?.obsoleteBytes ?? 0) > 0)) return undefined;
    const range = { from: first.from, to: (moved.at(-1) as Slice).to };
    if (excluded.some((skipped) => overlaps(skipped, range))) return undefined;
    return bytesOf(moved) === table.footerAt && isAlone(runs, run, range) ? { range, moved } : undefined;
  };

  for (let from = start; !isEmptyRange({ from, to });) {
    let firstKey = to;
    let end = to;
    let move: { readonly run: SortedRun; readonly step: MergeStep } | undefined;
    for (const run of runs) {
      let bytes = 0;
      for (let at = firstEndingAbove(run.slices, from); at < run.slices.length; at++) {
        const slice = run.slices[at] as Slice;
        if (compareBytes(slice.from, end) >= 0) break;
        const step = movable(run, at);
        if (step !== undefined) {
          move = { run, step };
          end = higherKey(from, slice.from);
          break;
        }
        firstKey = lowerKey(firstKey, higherKey(from, slice.from));
        bytes += slice.end - slice.start;
        if (bytes < tableBytes || compareBytes(slice.to, end) >= 0) continue;
        move = undefined;
        end = slice.to;
      }
    }
    if (compareBytes(firstKey, end) < 0) return { range: { from: firstKey, to: end }, moved: undefined };
    if (move === undefined) return undefined;
    if (move.run !== runs.at(-1) || !isAlone(runs, move.run, move.step.range)) return move.step;
    from = move.step.range.to;
  }
  return undefined;
}

function isAlone(runs: readonly SortedRun[], run: SortedRun, range: KeyRange): boolean {
  return runs.every((other) => other === run || overlapping(other.slices, range).length === 0);
}
