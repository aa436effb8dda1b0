import type { Prng } from '@flotilla/base';
import { tierLimits } from '@flotilla/wire';

/** Returns a unique text with enough characters before it that a value with it can be offloaded. */
export function padded(unique: string, random: Prng): string {
  const length = tierLimits.valueBytesMin + random.below(100);
  // The simulator's compressor shortens only runs of one byte, so half of the values are stored raw.
  return unique.padStart(length, length % 2 === 0 ? '.' : '._');
}
