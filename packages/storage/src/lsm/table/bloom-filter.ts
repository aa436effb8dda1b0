/**
 * A blocked Bloom filter: all bits of a key lie in one 64-byte line, so a lookup misses the CPU cache once. The hash and
 * the choice of bits are part of the table format.
 */

export const FILTER_LINE_BYTES = 64;
/** With these, about one absent key in 200 passes the filter. */
const BITS_PER_KEY = 12;
const PROBES = 6;
const GOLDEN_RATIO = 0x9e3779b1;

/** MurmurHash3 (x86, 32 bits) of the first `length` bytes, with seed 0. */
export function filterHash(key: Uint8Array, length: number): number {
  let hash = 0;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const low = (key[at] as number) | ((key[at + 1] as number) << 8);
    hash ^= scramble(low | ((key[at + 2] as number) << 16) | ((key[at + 3] as number) << 24));
    hash = (Math.imul((hash << 13) | (hash >>> 19), 5) + (0xe6546b64 | 0)) | 0;
  }
  let tail = 0;
  for (let shift = 0; at < length; shift += 8) tail |= (key[at++] as number) << shift;
  hash ^= scramble(tail) ^ length;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

function scramble(word: number): number {
  const mixed = Math.imul(word, 0xcc9e2d51);
  return Math.imul((mixed << 15) | (mixed >>> 17), 0x1b873593);
}

export function emptyFilter(keyCount: number): Uint8Array {
  return new Uint8Array(Math.ceil((keyCount * BITS_PER_KEY) / (8 * FILTER_LINE_BYTES)) * FILTER_LINE_BYTES);
}

export function buildFilter(hashes: Int32Array): Uint8Array {
  const filter = emptyFilter(hashes.length);
  for (const hash of hashes) addToFilter(filter, hash);
  return filter;
}

export function addToFilter(filter: Uint8Array, hash: number): void {
  const line = lineOf(filter, hash);
  for (let probe = 0, bits = hash; probe < PROBES; probe++) {
    bits = Math.imul(bits, GOLDEN_RATIO);
    const at = line + (bits >>> 26);
    filter[at] = (filter[at] as number) | (1 << ((bits >>> 23) & 7));
  }
}

export function mayContain(filter: Uint8Array, hash: number): boolean {
  const line = lineOf(filter, hash);
  for (let probe = 0, bits = hash; probe < PROBES; probe++) {
    bits = Math.imul(bits, GOLDEN_RATIO);
    if (((filter[line + (bits >>> 26)] as number) & (1 << ((bits >>> 23) & 7))) === 0) return false;
  }
  return true;
}

function lineOf(filter: Uint8Array, hash: number): number {
  return ((hash & 0x3fffffff) % (filter.length >>> 6)) << 6;
}
