import { binaryText } from '@flotilla/base';

/** Any text can be a namespace. Every version of the client has used these keys. */
const LOCK_KEY = /flotilla\/(?:lock|election|request)\//;

/**
 * Whether a stored key is that of a lock, an election or a request ID, in any namespace.
 * @internal
 */
export function isLockKey(key: Uint8Array): boolean {
  return LOCK_KEY.test(binaryText(key));
}
