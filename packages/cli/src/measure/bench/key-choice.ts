import type { RandomInt } from './random.ts';

/** Picks one of `count` keys. `count` may grow between calls. */
export type KeyChoice = (count: number, random: RandomInt) => number;

export const distributions = ['uniform', 'zipfian', 'latest'] as const;
export type Distribution = (typeof distributions)[number];

/** Skew of YCSB's generators: the most popular of 100,000 keys gets every thirteenth operation. */
const THETA = 0.99;
const FRACTIONS = 2 ** 32;

/**
 * Ranks by Zipf's law, the most popular first (Gray et al., "Quickly generating billion-record synthetic
 * databases", SIGMOD 1994). The sum over all ranks is kept and only extended when keys are added.
 */
function zipfianRanks(): KeyChoice {
  let summed = 0;
  let zeta = 0;
  const firstTwo = 1 + 0.5 ** THETA;
  const alpha = 1 / (1 - THETA);
  return (count, random) => {
    for (; summed < count; summed++) zeta += 1 / (summed + 1) ** THETA;
    const share = random(FRACTIONS - 1) / FRACTIONS;
    const area = share * zeta;
    if (area < 1 || count === 1) return 0;
    if (area < firstTwo) return 1;
    const eta = (1 - (2 / count) ** (1 - THETA)) / (1 - firstTwo / zeta);
    return Math.min(count - 1, Math.floor(count * (eta * share - eta + 1) ** alpha));
  };
}

const GOLDEN_SECTION = 0.618;

function commonDivisor(left: number, right: number): number {
  return right === 0 ? left : commonDivisor(right, left % right);
}

/**
 * Spreads popular keys over the key space. A stride coprime to the count maps ranks to keys one to one; a
 * hash would collide and leave a third of the keys unused.
 */
function scattering(count: number): (rank: number) => number {
  let stride = Math.ceil(count * GOLDEN_SECTION);
  while (commonDivisor(stride, count) !== 1) stride++;
  return (rank) => (rank < count ? (rank * stride) % count : rank);
}

export function keyChoice(distribution: Distribution): KeyChoice {
  if (distribution === 'uniform') return (count, random) => random(count);
  const ranks = zipfianRanks();
  if (distribution === 'latest') return (count, random) => count - 1 - ranks(count, random);
  // Scatter over the initial count so that inserts do not remap ranks. Inserted keys take the last ranks.
  let scatter: ((rank: number) => number) | undefined;
  return (count, random) => {
    scatter ??= scattering(count);
    return scatter(ranks(count, random));
  };
}
