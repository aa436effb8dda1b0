import { randomFillSync } from 'node:crypto';

/** Returns an integer in [0, limit). The limit is at most 2^32. */
export type RandomInt = (limit: number) => number;

/** Xorshift32, which is cheap enough not to distort the measurement. */
export function seededRandom(seed: number): RandomInt {
  let state = Math.imul(seed, 0x9e3779b9) | 1;
  return (limit) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % limit;
  };
}

/** One call of the generator serves many small values. */
const POOL_BYTES = 65_536;
let pool = new Uint8Array();
let used = 0;

/** Returns bytes that no other value shares, so that a block of many values is incompressible too. */
export function randomValue(bytes: number): Uint8Array {
  if (used + bytes > pool.length) {
    pool = randomFillSync(new Uint8Array(Math.max(bytes, POOL_BYTES)));
    used = 0;
  }
  used += bytes;
  return pool.subarray(used - bytes, used);
}
