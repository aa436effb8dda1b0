/** The request distributions of YCSB. Each maps a uniform number in [0, 1) to an item number. */

export type Distribution = (uniform: number) => number;

const THETA = 0.99;
/** YCSB draws from this many ranks before it scrambles them, whatever the number of records. */
const SCRAMBLED_RANKS = 1e10;
const SCRAMBLED_ZETA = 26.46902820178302;

function zetaOf(items: number): number {
  let sum = 0;
  for (let rank = 1; rank <= items; rank++) sum += rank ** -THETA;
  return sum;
}

/** Item 0 is the most popular. Like YCSB, this uses the approximation of Gray et al. */
export function zipfian(items: number, zeta: number = zetaOf(items)): Distribution {
  const firstTwo = zetaOf(2);
  const eta = (1 - (2 / items) ** (1 - THETA)) / (1 - firstTwo / zeta);
  return (uniform) => {
    if (uniform * zeta < 1) return 0;
    if (uniform * zeta < firstTwo) return 1;
    return Math.floor(items * (eta * uniform - eta + 1) ** (1 / (1 - THETA)));
  };
}

/** The absolute value of the signed 64-bit FNV-1a hash of eight little-endian bytes. */
export function fnvHash(number: number): bigint {
  const bytes = BigInt(number);
  let hash = 0xcbf29ce484222325n;
  for (let shift = 0n; shift < 64n; shift += 8n)
    hash = BigInt.asIntN(64, (hash ^ ((bytes >> shift) & 0xffn)) * 0x100000001b3n);
  return hash < 0n ? -hash : hash;
}

/** The popular items are spread over all item numbers. */
export function scrambledZipfian(items: number): Distribution {
  const rankOf = zipfian(SCRAMBLED_RANKS, SCRAMBLED_ZETA);
  return (uniform) => Number(fnvHash(rankOf(uniform)) % BigInt(items));
}
