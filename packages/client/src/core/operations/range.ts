import { compareBytes, EMPTY_BYTES, prefixEnd } from '@flotilla/base';
import { hashTag } from '@flotilla/wire';

/** A half-open key range. */
export interface KeyRange {
  readonly from: Uint8Array;
  /** Exclusive; undefined means unbounded. */
  readonly to: Uint8Array | undefined;
  /** The prefix that defines the range, if any. */
  readonly prefix: Uint8Array | undefined;
}

export function prefixRange(prefix: Uint8Array): KeyRange {
  return { from: prefix, to: prefixEnd(prefix), prefix };
}

export function boundedRange(from: Uint8Array = EMPTY_BYTES, to?: Uint8Array): KeyRange {
  return { from, to, prefix: undefined };
}

export function isEmptyRange(range: KeyRange): boolean {
  return range.to !== undefined && compareBytes(range.from, range.to) >= 0;
}

/**
 * Returns the range's prefix if it contains a complete hash tag. Any other range spans all shards, because keys are
 * hashed.
 */
export function taggedPrefix({ prefix }: KeyRange): Uint8Array | undefined {
  return prefix !== undefined && hashTag(prefix) !== prefix ? prefix : undefined;
}
