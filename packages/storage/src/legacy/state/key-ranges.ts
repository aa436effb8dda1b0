import { compareBytes } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';

/** Calls `walk` for the parts of [from, to) outside `ranges`, in either direction, and yields its results. */
export function* outside<Pair>(
  ranges: readonly KeyRange[],
  from: Uint8Array,
  to: Uint8Array | undefined,
  reverse: boolean,
  walk: (from: Uint8Array, to: Uint8Array | undefined) => Iterable<Pair>,
): Generator<Pair> {
  const gaps: Parameters<typeof walk>[] = [];
  let begin = from;
  for (const range of ranges.toSorted((left, right) => compareBytes(left.from, right.from))) {
    if (to !== undefined && compareBytes(range.from, to) >= 0) break;
    if (compareBytes(begin, range.from) < 0) gaps.push([begin, range.from]);
    if (compareBytes(begin, range.to) < 0) begin = range.to;
  }
  if (to === undefined || compareBytes(begin, to) < 0) gaps.push([begin, to]);
  for (const gap of reverse ? gaps.reverse() : gaps) yield* walk(...gap);
}
