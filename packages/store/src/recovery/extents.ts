import { compareBytes } from '@flotilla/base';
import {
  type Extent,
  HASH_RULE,
  halvesOf,
  keyRule,
  type SplitRule,
  spansOverlap,
} from '@flotilla/wire/internal/extent';

/** Compares the extents of copies from different times. Of two moduli in a cluster, one divides the other. */

/** An extent in a report. The bounds are hexadecimal. */
export interface ReportedExtent extends Pick<Extent, 'modulus' | 'residue'> {
  readonly from: string;
  readonly to?: string;
}

export function reportedExtent({ from, to, modulus, residue }: Extent): ReportedExtent {
  return { from: from.toHex(), ...(to && { to: to.toHex() }), modulus, residue };
}

export function parseExtent({ from, to, modulus, residue }: ReportedExtent): Extent {
  const bytesOf = (bound: string): Uint8Array => Uint8Array.fromHex(bound);
  return { from: bytesOf(from), to: to === undefined ? undefined : bytesOf(to), modulus, residue };
}

export function overlaps(left: Extent, right: Extent): boolean {
  const modulus = Math.min(left.modulus, right.modulus);
  return left.residue % modulus === right.residue % modulus && spansOverlap(left, right);
}

/** The next split that separates the keys of `wanted` from the others of an overlapping extent. Undefined if it has no others. */
export function ruleToSeparate(extent: Extent, wanted: Extent): SplitRule | undefined {
  if (compareBytes(extent.from, wanted.from) < 0) return keyRule(wanted.from);
  if (wanted.to !== undefined && (extent.to === undefined || compareBytes(wanted.to, extent.to) < 0))
    return keyRule(wanted.to);
  return extent.modulus < wanted.modulus ? HASH_RULE : undefined;
}

export function contains(outer: Extent, inner: Extent): boolean {
  return overlaps(outer, inner) && ruleToSeparate(inner, outer) === undefined;
}

/** Whether every key of an extent is in one of the parts. */
export function covers(parts: readonly Extent[], extent: Extent): boolean {
  const part = parts.find((each) => overlaps(each, extent));
  if (part === undefined) return false;
  const rule = ruleToSeparate(extent, part);
  return rule === undefined || halvesOf(extent, rule).every((half) => covers(parts, half));
}
