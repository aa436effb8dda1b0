import { compareBytes, prefixEnd, startsWithBytes } from '@flotilla/base';

/** The keys that start with any of some prefixes. A lookup is a binary search. */
export class PrefixSet {
  /** Sorted. None starts with another. */
  readonly #prefixes: Uint8Array[] = [];

  constructor(prefixes: readonly Uint8Array[]) {
    for (const prefix of prefixes.toSorted(compareBytes)) {
      if (!this.has(prefix)) this.#prefixes.push(prefix);
    }
  }

  /** If it has a key, it also has every key that starts with it. */
  has(key: Uint8Array): boolean {
    return this.#prefixOf(key) !== undefined;
  }

  /** Whether both bounds lie within one prefix. `to` is exclusive; undefined means unbounded. */
  hasRange(from: Uint8Array, to: Uint8Array | undefined): boolean {
    const prefix = this.#prefixOf(from);
    if (prefix === undefined) return false;
    if (to !== undefined && startsWithBytes(to, prefix)) return true;
    const end = prefixEnd(prefix);
    return end === undefined || to === undefined ? end === to : compareBytes(to, end) === 0;
  }

  #prefixOf(key: Uint8Array): Uint8Array | undefined {
    let low = 0;
    let high = this.#prefixes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const prefix = this.#prefixes[middle] as Uint8Array;
      if (startsWithBytes(key, prefix)) return prefix;
      if (compareBytes(prefix, key) < 0) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }
}
