import { limits } from '@flotilla/wire';

const FNV_BASIS = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;
const GOLDEN_RATIO = 0x9e3779b1 | 0;

/** A Bloom filter of prefixes, with one hash function. A test takes one pass over the key, however many prefixes there are. */
export class PrefixBloom {
  /** The number of prefixes that it is sized for, at 32 bits each. */
  readonly capacity: number;
  count = 0;
  readonly #words: Int32Array;
  readonly #shift: number;
  readonly #hasLength = new Uint8Array(limits.keyBytes + 1);
  #lengthMax = -1;

  constructor(prefixes: number) {
    const bits = Math.max(4, 32 - Math.clz32(prefixes));
    this.capacity = 2 ** bits;
    this.#words = new Int32Array(this.capacity);
    this.#shift = 32 - bits - 5;
  }

  add(prefix: Uint8Array): void {
    const bit = this.#bitOf(prefix.reduce((hash, byte) => Math.imul(hash ^ byte, FNV_PRIME), FNV_BASIS));
    this.#words[bit >>> 5] = (this.#words[bit >>> 5] as number) | (1 << bit);
    this.#hasLength[prefix.length] = 1;
    this.#lengthMax = Math.max(this.#lengthMax, prefix.length);
    this.count++;
  }

  /** Whether the key may start with one of the prefixes. There are false positives, but no false negatives. */
  mayMatch(key: Uint8Array): boolean {
    const end = Math.min(key.length, this.#lengthMax);
    let hash = FNV_BASIS;
    for (let length = 0; length <= end; length++) {
      if (length > 0) hash = Math.imul(hash ^ (key[length - 1] as number), FNV_PRIME);
      if (this.#hasLength[length] === 0) continue;
      const bit = this.#bitOf(hash);
      if (((this.#words[bit >>> 5] as number) & (1 << bit)) !== 0) return true;
    }
    return false;
  }

  #bitOf(hash: number): number {
    return Math.imul(hash, GOLDEN_RATIO) >>> this.#shift;
  }
}
