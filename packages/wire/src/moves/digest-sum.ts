import type { Digest } from './move-entries.ts';

const TWO_32 = 0x1_0000_0000;

/**
 * Sum of item hashes modulo 2^64. The sum is order-independent, so it is maintained incrementally. Replicas,
 * and the source and target of a move, use it to compare their contents.
 */
export class DigestSum {
  hi = 0;
  lo = 0;

  add(hi: number, lo: number): void {
    const sum = this.lo + lo;
    const carry = sum >= TWO_32 ? 1 : 0;
    this.lo = sum >>> 0;
    this.hi = (this.hi + hi + carry) >>> 0;
  }

  subtract(hi: number, lo: number): void {
    const borrow = this.lo < lo ? 1 : 0;
    this.lo = (this.lo - lo) >>> 0;
    this.hi = (this.hi - hi - borrow) >>> 0;
  }

  reset(): void {
    this.hi = 0;
    this.lo = 0;
  }

  equals(digest: Digest): boolean {
    return this.hi === digest.hi && this.lo === digest.lo;
  }

  value(): Digest {
    return { hi: this.hi, lo: this.lo };
  }
}
