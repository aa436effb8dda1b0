import { compareBytes, concatBytes, prefixEnd, startsWithBytes, utf8Encode } from '@flotilla/base';

/** Where clients store locks, elections and the receipts of requests by name. Sorted. */
const NAMED_SPACES = ['flotilla/election/', 'flotilla/lock/', 'flotilla/request/'].map(utf8Encode);

/** A key range. `to` is exclusive; undefined means unbounded. */
interface Range {
  readonly from: Uint8Array;
  to: Uint8Array | undefined;
}

/** The keys that some granted prefixes cover. A lookup is a binary search. */
export class KeySet {
  readonly prefixes: readonly Uint8Array[];
  /** Sorted, with a gap between any two. */
  readonly #ranges: Range[] = [];

  constructor(prefixes: readonly Uint8Array[]) {
    this.prefixes = prefixes;
    for (const range of prefixes.flatMap(rangesOf).sort((a, b) => compareBytes(a.from, b.from))) {
      const last = this.#ranges.at(-1);
      if (last === undefined || !reaches(last, range.from)) this.#ranges.push(range);
      else if (!reaches(last, range.to)) last.to = range.to;
    }
  }

  has(key: Uint8Array): boolean {
    const range = this.#lastStartingBy(key);
    return range !== undefined && (range.to === undefined || compareBytes(key, range.to) < 0);
  }

  /** Whether it has every key between the bounds, which may be in either order. */
  hasRange(from: Uint8Array, to: Uint8Array | undefined): boolean {
    if (to !== undefined && compareBytes(from, to) > 0) return this.hasRange(to, from);
    const range = this.#lastStartingBy(from);
    return range !== undefined && reaches(range, to);
  }

  /** Returns the sorted ranges of its keys that start with a prefix. */
  rangesWithin(prefix: Uint8Array): readonly Readonly<Range>[] {
    const end = prefixEnd(prefix);
    return this.#ranges
      .map((range) => ({
        from: compareBytes(range.from, prefix) > 0 ? range.from : prefix,
        to: reaches(range, end) ? end : range.to,
      }))
      .filter(({ from, to }) => to === undefined || compareBytes(from, to) < 0);
  }

  #lastStartingBy(key: Uint8Array): Range | undefined {
    let low = 0;
    let high = this.#ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#ranges[middle] as Range).from, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? undefined : this.#ranges[low - 1];
  }
}

function reaches({ to }: Range, bound: Uint8Array | undefined): boolean {
  return to === undefined || (bound !== undefined && compareBytes(bound, to) <= 0);
}

/**
 * Returns the key ranges that a granted prefix covers. A prefix covers its keys, and the locks, elections and receipts whose
 * names start with it. It does not cover the others just because their keys start with it, as they do with `f`.
 */
function rangesOf(prefix: Uint8Array): Range[] {
  const ranges: Range[] = [];
  let from = prefix;
  for (const space of NAMED_SPACES) {
    const names = concatBytes(space, prefix);
    ranges.push({ from: names, to: prefixEnd(names) });
    if (space.length <= prefix.length || !startsWithBytes(space, prefix)) continue;
    ranges.push({ from, to: space });
    from = prefixEnd(space) as Uint8Array;
  }
  return [...ranges, { from, to: prefixEnd(prefix) }];
}
