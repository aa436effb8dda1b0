import type { Prng } from '@flotilla/base';
import { tierLimits } from '@flotilla/wire';

/** Returns a unique text with enough characters before it that a value with it can be offloaded. */
export function padded(unique: string, random: Prng): string {
  return '.'.repeat(tierLimits.valueBytesMin - unique.length + random.below(100)) + unique;
}
