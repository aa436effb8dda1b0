import { binaryText } from '@flotilla/base';

/** Any text can be the namespace of a lock or an election, but receipts are stored at the root. Every version of the client has used these keys. */
const LOCK_KEY = /flotilla\/(?:lock|election)\/|^flotilla\/request\//;

/**
 * Whether a stored key has the form of a lock, an election or a request ID, in any namespace.
 * @internal
 */
export function isLockKey(key: Uint8Array): boolean {
  return LOCK_KEY.test(binaryText(key));
}
