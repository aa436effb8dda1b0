import { compareBytes } from '@flotilla/base';

/** The keys of [from, to). */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export function contains({ from, to }: KeyRange, key: Uint8Array): boolean {
  return compareBytes(from, key) <= 0 && compareBytes(key, to) < 0;
}
