import { randomFillSync } from 'node:crypto';
import { keyBytesMax } from '../limits.ts';

/**
 * Keys as 32-bit words: the length in bytes, then the bytes in big-endian words, padded with zeros. Keys of
 * one shard share a prefix of about 30 bytes, which compares four times as fast this way.
 */

/**
 * A scan bound can be longer than any key. Truncating it to this length preserves its order among the keys.
 */
const PACKED_BYTES_MAX = keyBytesMax + 1;

export function packedWords(keyBytes: number): number {
  return 1 + ((keyBytes + 3) >> 2);
}

export const PACKED_WORDS_MAX: number = packedWords(PACKED_BYTES_MAX);

/** One factor per half word. Random, so that clients cannot choose colliding keys. */
const factors = randomFillSync(new Int32Array(2 * PACKED_WORDS_MAX));

/** A key that is packed and hashed once for lookups in several memtables. */
export class PackedKey {
  readonly words: Int32Array = new Int32Array(PACKED_WORDS_MAX);
  /** Multilinear, hence universal (Lemire and Kaser, "Strongly universal string hashing is fast"). */
  hash = 0;

  set(key: Uint8Array): this {
    const { words } = this;
    const length = Math.min(key.length, PACKED_BYTES_MAX);
    words[0] = length;
    let count = 1;
    let at = 0;
    for (; at + 4 <= length; at += 4) {
      const high = ((key[at] as number) << 24) | ((key[at + 1] as number) << 16);
      words[count++] = high | ((key[at + 2] as number) << 8) | (key[at + 3] as number);
    }
    if (at < length) {
      let last = 0;
      for (let shift = 24; at < length; shift -= 8) last |= (key[at++] as number) << shift;
      words[count++] = last;
    }
    this.hash = hashOf(words, count);
    return this;
  }
}

function hashOf(words: Int32Array, count: number): number {
  let sum = 0;
  for (let at = 0; at < count; at++) {
    const word = words[at] as number;
    const high = Math.imul(word >>> 16, factors[2 * at] as number);
    sum = (sum + high + Math.imul(word & 0xffff, factors[2 * at + 1] as number)) | 0;
  }
  // Sequential keys give evenly spaced sums, which cluster under linear probing.
  sum = Math.imul(sum ^ (sum >>> 16), 0x85ebca6b);
  return sum ^ (sum >>> 15);
}

/** The byte order of two packed keys: negative, 0 or positive. */
export function comparePacked(left: Int32Array, leftAt: number, right: Int32Array, rightAt: number): number {
  const leftBytes = left[leftAt] as number;
  const rightBytes = right[rightAt] as number;
  const count = packedWords(Math.min(leftBytes, rightBytes));
  for (let at = 1; at < count; at++) {
    const leftWord = left[leftAt + at] as number;
    const rightWord = right[rightAt + at] as number;
    if (leftWord !== rightWord) return leftWord >>> 0 < rightWord >>> 0 ? -1 : 1;
  }
  return leftBytes - rightBytes;
}

/** Fills `key`, which has the length of the packed one. */
export function unpack(words: Int32Array, wordsAt: number, key: Uint8Array): Uint8Array {
  const { length } = key;
  let from = wordsAt + 1;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const word = words[from++] as number;
    key[at] = word >> 24;
    key[at + 1] = word >> 16;
    key[at + 2] = word >> 8;
    key[at + 3] = word;
  }
  for (let shift = 24; at < length; shift -= 8) key[at++] = (words[from] as number) >> shift;
  return key;
}
