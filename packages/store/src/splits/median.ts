import { compareBytes } from '@flotilla/base';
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

/** Finds a rule that divides weighted keys about evenly, and reveals little of them. */
export interface MedianSearch {
  /** Takes the keys in ascending order. Returns false once further keys cannot change the rule. */
  add(key: Uint8Array, weight: number): boolean;
  /** Undefined if no rule gives each half its least share. */
  readonly rule: SplitRule | undefined;
}

/** `total` is the weight of all keys, and `shareMin` the part of it that each half must get. A boundary should leave `lowerShare` before it. */
export function medianSearch(
  extent: Extent,
  hasher: Hasher,
  total: number,
  shareMin: number,
  lowerShare = 0.5,
): MedianSearch {
  return extent.modulus === 1
    ? new BoundarySearch(total, shareMin * total, lowerShare * total)
    : new HashSearch(extent, hasher, shareMin * total);
}

/** Within this distance from the median, in percent of the weight, the shortest boundary is best. */
const NEAR_PERCENT = 10;
/** Makes the distance decide between boundaries of equal length. */
const TIE_BREAK = 0.001;

/** Every user can read the boundaries, so each byte of one counts as much as a percent beyond `NEAR_PERCENT`. */
function costOf(boundaryBytes: number, offPercent: number): number {
  return boundaryBytes + Math.max(0, offPercent - NEAR_PERCENT) + TIE_BREAK * offPercent;
}

class BoundarySearch implements MedianSearch {
  readonly #total: number;
  readonly #halfMin: number;
  readonly #lower: number;
  #boundary: Uint8Array | undefined;
  #cost = Number.POSITIVE_INFINITY;
  #previous: Uint8Array | undefined;
  #passed = 0;

  constructor(total: number, halfMin: number, lower: number) {
    this.#lower = lower;
    this.#total = total;
    this.#halfMin = halfMin;
  }

  get rule(): SplitRule | undefined {
    return this.#boundary && keyRule(this.#boundary);
  }

  add(borrowed: Uint8Array, weight: number): boolean {
    const key = new Uint8Array(borrowed);
    const boundary = this.#isBetter(1) && this.#previous && boundaryBetween(this.#previous, key);
    if (boundary && this.#isBetter(boundary.length)) {
      this.#boundary = boundary;
      this.#cost = this.#costHere(boundary.length);
    }
    this.#previous = key;
    this.#passed += weight;
    return this.#passed < this.#lower || this.#isBetter(1);
  }

  /** Whether a boundary of this length before the next key would be the best so far. */
  #isBetter(boundaryBytes: number): boolean {
    const smaller = Math.min(this.#passed, this.#total - this.#passed);
    return smaller >= this.#halfMin && this.#costHere(boundaryBytes) < this.#cost;
  }

  #costHere(boundaryBytes: number): number {
    return costOf(boundaryBytes, (100 * Math.abs(this.#passed - this.#lower)) / this.#total);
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
/** A short boundary must not be so uneven that the second sample refuses it by chance. */
const REQUEST_SHARE_SAFE = 0.35;

/** Returns the rule that divides two consecutive samples of requested keys, or why there is none. */
export function divideRequests(
  extent: Extent,
  hasher: Hasher,
  first: readonly Uint8Array[],
  second: readonly Uint8Array[],
): SplitRule | 'hot-key' | 'ascending-keys' {
  const sorted = first.toSorted(compareBytes);
  const ruleWith = (shareMin: number): SplitRule | undefined => {
    const search = medianSearch(extent, hasher, sorted.length, shareMin);
    for (const key of sorted) search.add(key, 1);
    return search.rule;
  };
  const rule = ruleWith(REQUEST_SHARE_SAFE) ?? ruleWith(REQUEST_SHARE_MIN);
  if (rule === undefined) return 'hot-key';
  const [, upper] = halvesOf(extent, rule);
  const isUpper = (key: Uint8Array): boolean => holdsKey(upper, key, hasher);
  // The head of a queue moves towards the boundary. Keys between the halves of the first sample therefore count for neither.
  const [lastLower, firstUpper] = [sorted.findLast((key) => !isUpper(key)), sorted.find(isUpper)];
  const isBetween = (key: Uint8Array): boolean =>
    rule.kind === 'key' &&
    compareBytes(key, lastLower as Uint8Array) > 0 &&
    compareBytes(key, firstUpper as Uint8Array) < 0;
  const steady = second.filter((key) => !isBetween(key));
  const upperCount = steady.filter(isUpper).length;
  if (Math.min(upperCount, steady.length - upperCount) >= REQUEST_SHARE_MIN * second.length) return rule;
  // A hot key can pass the first sample by chance.
  const keys = Map.groupBy(second, (key) => boundaryAtOrBefore(key).toHex());
  const hasHotKey = [...keys.values()].some(({ length }) => length >= REQUEST_SHARE_MIN * second.length);
  return hasHotKey || rule.kind === 'hash' ? 'hot-key' : 'ascending-keys';
}
