import { compareBytes, groupBy, hexEncode } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  boundaryAtOrBefore,
  boundaryBetween,
  type Extent,
  HASH_RULE,
  halvesOf,
  holdsKey,
  keyRule,
  type SplitRule,
} from '@flotilla/wire/internal/extent';

/** Finds the rule that divides weighted keys most evenly. */
export interface MedianSearch {
  /** Takes the keys in ascending order. Returns false once further keys cannot change the rule. */
  add(key: Uint8Array, weight: number): boolean;
  /** Undefined if no rule gives each half its least share. */
  readonly rule: SplitRule | undefined;
}

/** `total` is the weight of all keys, and `shareMin` the part of it that each half must get. */
export function medianSearch(extent: Extent, hasher: Hasher, total: number, shareMin: number): MedianSearch {
  return extent.modulus === 1
    ? new BoundarySearch(total, shareMin * total)
    : new HashSearch(extent, hasher, shareMin * total);
}

class BoundarySearch implements MedianSearch {
  readonly #total: number;
  /** The weight of the smaller half, which another boundary must reach. */
  #smaller: number;
  #boundary: Uint8Array | undefined;
  #previous: Uint8Array | undefined;
  #passed = 0;

  constructor(total: number, halfMin: number) {
    this.#total = total;
    this.#smaller = halfMin;
  }

  get rule(): SplitRule | undefined {
    return this.#boundary && keyRule(this.#boundary);
  }

  add(borrowed: Uint8Array, weight: number): boolean {
    const key = new Uint8Array(borrowed);
    const smaller = Math.min(this.#passed, this.#total - this.#passed);
    const boundary = smaller >= this.#smaller && this.#previous && boundaryBetween(this.#previous, key);
    if (boundary) {
      this.#boundary = boundary;
      this.#smaller = smaller;
    }
    this.#previous = key;
    this.#passed += weight;
    return this.#total - this.#passed >= this.#smaller;
  }
}

/** A hashed extent has only one rule, which does not divide a hash tag. */
class HashSearch implements MedianSearch {
  readonly #upper: Extent;
  readonly #hasher: Hasher;
  /** The weight that each half still needs. */
  readonly #missing: [number, number];

  constructor(extent: Extent, hasher: Hasher, halfMin: number) {
    this.#upper = halvesOf(extent, HASH_RULE)[1];
    this.#hasher = hasher;
    this.#missing = [halfMin, halfMin];
  }

  get rule(): SplitRule | undefined {
    return Math.max(...this.#missing) > 0 ? undefined : HASH_RULE;
  }

  add(key: Uint8Array, weight: number): boolean {
    this.#missing[holdsKey(this.#upper, key, this.#hasher) ? 1 : 0] -= weight;
    return this.rule === undefined;
  }
}

const REQUEST_SHARE_MIN = 0.25;

/** Returns the rule that divides two consecutive samples of requested keys, or why there is none. */
export function divideRequests(
  extent: Extent,
  hasher: Hasher,
  first: readonly Uint8Array[],
  second: readonly Uint8Array[],
): SplitRule | 'hot-key' | 'ascending-keys' {
  const search = medianSearch(extent, hasher, first.length, REQUEST_SHARE_MIN);
  for (const key of first.toSorted(compareBytes)) search.add(key, 1);
  const { rule } = search;
  if (rule === undefined) return 'hot-key';
  const [, upper] = halvesOf(extent, rule);
  const upperShare = second.filter((key) => holdsKey(upper, key, hasher)).length / second.length;
  if (Math.min(upperShare, 1 - upperShare) >= REQUEST_SHARE_MIN) return rule;
  // A hot key can pass the first sample by chance.
  const keys = groupBy(second, (key) => hexEncode(boundaryAtOrBefore(key)));
  const hasHotKey = [...keys.values()].some(({ length }) => length >= REQUEST_SHARE_MIN * second.length);
  return hasHotKey || rule.kind === 'hash' ? 'hot-key' : 'ascending-keys';
}
