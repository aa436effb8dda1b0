import { compareBytes, EMPTY_BYTES, prefixEnd } from '@flotilla/base';
import { hasHashTag, type KeySpan } from '@flotilla/wire/internal/extent';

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

/** The keys that two spans have in common. */
export function intersection(left: KeySpan, right: KeySpan): KeySpan {
  const endsFirst = right.to === undefined || (left.to !== undefined && compareBytes(left.to, right.to) < 0);
  return {
    from: compareBytes(left.from, right.from) > 0 ? left.from : right.from,
    to: endsFirst ? left.to : right.to,
  };
}

/** Returns the range's prefix if it contains a complete hash tag. One shard then holds the whole range. */
export function taggedPrefix({ prefix }: KeyRange): Uint8Array | undefined {
  return prefix !== undefined && hasHashTag(prefix) ? prefix : undefined;
}
