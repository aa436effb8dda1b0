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

export function randomBytes(count: number, random: RandomInt): Uint8Array {
  return Uint8Array.from({ length: count }, () => random(256));
}
