import { binaryText, startsWithBytes } from '@flotilla/base';
import { RECEIPT_PREFIX } from '../config/placed-ranges.ts';

/** Any text can be the namespace of a lock or an election. Every version of the client has used these keys. */
const LOCK_KEY = /flotilla\/(?:lock|election)\//;

/**
 * Whether a stored key is that of a request's receipt, or of a lock or an election in any namespace. Locks always expire,
 * so a record with such a key and no expiry is ordinary data. Apply depends on this rule, so it must never change.
 */
export function isLockKey(key: Uint8Array, expires: boolean): boolean {
  return startsWithBytes(key, RECEIPT_PREFIX) || (expires && LOCK_KEY.test(binaryText(key)));
}

/** The value of the receipt of a request that can no longer be applied. Clients of all versions share it. */
export const CANCELLED_RECEIPT = 'cancelled';
