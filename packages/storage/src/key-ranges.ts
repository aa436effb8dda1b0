import { compareBytes, equalBytes } from '@flotilla/base';

/** The keys of [from, to). */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** Two shards move into a store at a time, and the pages of each join up. */
const RANGES_MAX = 16;

/** A few ranges. One that begins where another ends makes that one longer. */
export class KeyRanges {
  readonly #ranges: KeyRange[] = [];

  get all(): readonly KeyRange[] {
    return this.#ranges;
  }

  /** False, and nothing changes, if it would be one too many. */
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

/** The pairs whose keys lie in none of the ranges. */
export function* outside<Pair extends { readonly key: Uint8Array }>(
  ranges: readonly KeyRange[],
  pairs: Iterable<Pair>,
): Generator<Pair> {
  for (const pair of pairs) {
    const { key } = pair;
    if (!ranges.some(({ from, to }) => compareBytes(from, key) <= 0 && compareBytes(key, to) < 0)) yield pair;
  }
}
