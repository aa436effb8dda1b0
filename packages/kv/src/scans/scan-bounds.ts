import { limits, type Read } from '@flotilla/wire';

/** No key, and no bound of a scan, is above this one. */
export const KEYS_END: Uint8Array = new Uint8Array(limits.keyBytes + 1).fill(0xff);

/** The exclusive upper bound of a scan. */
export function endOf({ hasEnd, to }: Read): Uint8Array {
  return hasEnd ? to : KEYS_END;
}
