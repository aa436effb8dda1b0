import { compareBytes, equalBytes } from '@flotilla/base';

/** The keys of [from, to). */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** A store imports two shards at a time, and the ranges of each shard's pages merge. */
const RANGES_MAX = 16;

/** A bounded list of ranges. A range that begins at the end of another extends it. */
export class KeyRanges {
  readonly #ranges: KeyRange[] = [];

  get all(): readonly KeyRange[] {
    return this.#ranges;
  }

  /** Returns false, without a change, if the list is full. */
  add(range: KeyRange): boolean {
    const at = this.#ranges.findIndex(({ to }) => equalBytes(to, range.from));
    const before = this.#ranges[at];
    if (before !== undefined) this.#ranges[at] = { from: before.from, to: range.to };
    else if (this.#ranges.length < RANGES_MAX) this.#ranges.push(range);
    else return false;
    return true;
  }

  clear(): void {
    this.#ranges.length = 0;
  }
}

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
