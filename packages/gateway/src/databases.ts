import { limits } from './limits.ts';
import { ReplyError } from './resp/reply.ts';

/**
 * Maps the keys of Redis databases to those of the cluster (docs/guide/redis.md). Database 0 stores a key as it is, and
 * database N under `ROOT` + `N/`. The random part keeps `ROOT` out of the keys that applications choose.
 */
const ROOT = '~redis-db.5f0c2e9a71d4/';

/**
 * Returns the prefix under which a key is stored. A key of database 0 has none, unless it would collide with another
 * database.
 */
function prefixOf(database: number, key: string): string {
  const isPlain = database === 0 && !(key.startsWith(ROOT) && /\d/.test(key.charAt(ROOT.length)));
  return isPlain ? '' : `${ROOT}${database}/`;
}

export function isValidKey(database: number, key: string): boolean {
  return key.length > 0 && prefixOf(database, key).length + key.length <= limits.keyBytes;
}

export function storedKey(database: number, key: string): string {
  const prefix = prefixOf(database, key);
  if (isValidKey(database, key)) return prefix + key;
  throw new ReplyError(
    `ERR a key must have 1 to ${limits.keyBytes - prefix.length} bytes, not ${key.length}`,
  );
}

/** The keys of native locks and elections, in any namespace, and the receipts of request IDs. Only database 0 has them. */
const RESERVED = /flotilla\/(?:lock|election)\/|^flotilla\/request\//;

export function checkWritable(stored: string): void {
  if (RESERVED.test(stored) && !stored.startsWith(ROOT))
    throw new ReplyError(
      'ERR a key belongs to a native lock, election or request ID: change it with a native client',
    );
}

export function visibleKey(database: number, stored: string): string {
  const prefix = `${ROOT}${database}/`;
  return stored.startsWith(prefix) ? stored.slice(prefix.length) : stored;
}

export type StoredRange = { readonly prefix: string } | { readonly from: string; readonly to?: string };

/** The stored keys, in order, of those keys of a database that start with `start`. */
export function storedRanges(database: number, start: string): StoredRange[] {
  if (database !== 0 || !ROOT.startsWith(start)) {
    const prefix = prefixOf(database, start) + start;
    return prefix.length > limits.keyBytes ? [] : [{ prefix }];
  }
  const end = start.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1));
  // The colon follows the digits.
  return [
    { from: start, to: `${ROOT}1` },
    { from: `${ROOT}:`, ...(start === '' ? {} : { to: end }) },
  ];
}
