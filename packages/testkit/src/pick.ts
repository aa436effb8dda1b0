import type { Prng } from '@flotilla/base';

export function pick<T>(random: Prng, values: readonly T[]): T {
  return values[random.below(values.length)] as T;
}
