function flipBit(bytes: Uint8Array, bit: number): void {
  bytes[bit >> 3] = (bytes[bit >> 3] as number) ^ (1 << (bit & 7));
}

/**
 * Tries every single-bit change of `bytes`. If exactly one satisfies `isValid`, applies it and returns the offset of the
 * changed byte. Otherwise `bytes` stays as it was.
 */
export function correctOneBit(
  bytes: Uint8Array,
  isValid: (changedAt: number) => boolean,
): number | undefined {
  let found: number | undefined;
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    flipBit(bytes, bit);
    const isCandidate = isValid(bit >> 3);
    flipBit(bytes, bit);
    if (!isCandidate) continue;
    if (found !== undefined) return undefined;
    found = bit;
  }
  if (found === undefined) return undefined;
  flipBit(bytes, found);
  return found >> 3;
}
