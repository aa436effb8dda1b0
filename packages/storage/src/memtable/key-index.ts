import { Scratch } from '@flotilla/base';
import { comparePacked, PACKED_WORDS_MAX, type PackedKey, packedWords, unpack } from './packed-key.ts';

/** The offset that stands for no item. This offset holds the key of `probe`. */
export const NO_ITEM = 0;

const BUCKETS_MIN = 1_024;

/**
 * Hash index of the keys of a memtable or the record cache. An item is the offset of a packed key in one word
 * array, preceded by the owner's fields. The keys therefore cause no garbage collection work, and a lookup
 * touches two memory locations. Individual keys are never removed.
 */
export class KeyIndex {
  readonly #fieldCount: number;
  #words = new Int32Array(4 * PACKED_WORDS_MAX);
  #end = PACKED_WORDS_MAX;
  /** Pairs of hash and item; linear probing, at most half full. */
  #buckets = new Int32Array(2 * BUCKETS_MIN);
  #size = 0;
  readonly #scratch = new Scratch();

  constructor(fieldCount: number) {
    this.#fieldCount = fieldCount;
  }

  get size(): number {
    return this.#size;
  }

  /** Size of the keys and fields. */
  get bytes(): number {
    return 4 * (this.#end - PACKED_WORDS_MAX);
  }

  /** Returns `NO_ITEM` if the key is absent. */
  find(key: PackedKey): number {
    const buckets = this.#buckets;
    const mask = buckets.length - 2;
    for (let at = key.hash & mask; ; at = (at + 2) & mask) {
      const item = buckets[at + 1] as number;
      if (item === NO_ITEM) return NO_ITEM;
      if (buckets[at] === key.hash && comparePacked(this.#words, item, key.words, 0) === 0) return item;
    }
  }

  /** Adds an absent key. Its fields are uninitialized. */
  add(key: PackedKey): number {
    const item = this.#end + this.#fieldCount;
    if (item + PACKED_WORDS_MAX > this.#words.length) {
      const grown = new Int32Array(2 * this.#words.length);
      grown.set(this.#words);
      this.#words = grown;
    }
    this.#end = this.#copy(key, item);
    if (4 * ++this.#size > this.#buckets.length) this.#growBuckets();
    place(this.#buckets, key.hash, item);
    return item;
  }

  field(item: number, field: number): number {
    return this.#words[item - 1 - field] as number;
  }

  setField(item: number, field: number, value: number): void {
    this.#words[item - 1 - field] = value;
  }

  /** Returns the key of an item, which is valid until the next call. */
  key(item: number): Uint8Array {
    return unpack(this.#words, item, this.#scratch.take(this.#words[item] as number));
  }

  /** The order of the keys of two items: negative, 0 or positive. */
  compare(left: number, right: number): number {
    return comparePacked(this.#words, left, this.#words, right);
  }

  /** Returns a temporary item for use in `compare`, valid until the next call. */
  probe(key: PackedKey): number {
    this.#copy(key, NO_ITEM);
    return NO_ITEM;
  }

  /** Removes all keys. Keeps the memory unless most of it was unused. */
  clear(): void {
    if (this.#words.length > 8 * this.#end) this.#words = new Int32Array(4 * this.#end);
    const isOversized = this.#buckets.length > 2 * BUCKETS_MIN + 32 * this.#size;
    this.#buckets = isOversized ? new Int32Array(2 * BUCKETS_MIN) : this.#buckets.fill(0);
    this.#end = PACKED_WORDS_MAX;
    this.#size = 0;
  }

  /** Returns where the copy ends. */
  #copy({ words: packed }: PackedKey, item: number): number {
    const words = this.#words;
    const count = packedWords(packed[0] as number);
    for (let at = 0; at < count; at++) words[item + at] = packed[at] as number;
    return item + count;
  }

  #growBuckets(): void {
    const former = this.#buckets;
    this.#buckets = new Int32Array(2 * former.length);
    for (let at = 0; at < former.length; at += 2) {
      if (former[at + 1] !== NO_ITEM) place(this.#buckets, former[at] as number, former[at + 1] as number);
    }
  }
}

function place(buckets: Int32Array, hash: number, item: number): void {
  const mask = buckets.length - 2;
  let at = hash & mask;
  while (buckets[at + 1] !== NO_ITEM) at = (at + 2) & mask;
  buckets[at] = hash;
  buckets[at + 1] = item;
}
