import { compareBytes, EMPTY_BYTES } from '@flotilla/base';
import type { KeyRange } from '../key-range.ts';
import { keyBytesMax } from '../limits.ts';

/** The longest bound that matters: the successor of the longest key. */
export const BOUND_BYTES_MAX: number = keyBytesMax + 1;

export const ALL_KEYS: KeyRange = { from: EMPTY_BYTES, to: new Uint8Array(BOUND_BYTES_MAX).fill(0xff) };

export function lowerKey(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareBytes(left, right) <= 0 ? left : right;
}

export function higherKey(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareBytes(left, right) >= 0 ? left : right;
}

export function isEmptyRange({ from, to }: KeyRange): boolean {
  return compareBytes(from, to) >= 0;
}

export function intersection(left: KeyRange, right: KeyRange): KeyRange {
  return { from: higherKey(left.from, right.from), to: lowerKey(left.to, right.to) };
}

export function overlaps(left: KeyRange, right: KeyRange): boolean {
  return !isEmptyRange(intersection(left, right));
}

/** Compares the first `leftLength` bytes of `left` with the first `rightLength` of `right`. */
export function compareKeys(
  left: Uint8Array,
  leftLength: number,
  right: Uint8Array,
  rightLength: number,
): number {
  const at = sharedBytes(left, right, 0, Math.min(leftLength, rightLength));
  if (at === leftLength || at === rightLength) return leftLength - rightLength;
  return (left[at] as number) - (right[at] as number);
}

/** The first position in [from, end) at which the keys differ, or `end`. */
export function sharedBytes(left: Uint8Array, right: Uint8Array, from: number, end: number): number {
  let at = from;
  while (at < end && left[at] === right[at]) at++;
  return at;
}
