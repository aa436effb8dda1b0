import { EMPTY_BYTES, putU32, u32At, u53At } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type DigestSum, ItemKind, type LiveItemKind } from '@flotilla/wire';

/**
 * A shard consists of items: records, session rows and system items. Each has a name, and stored bytes that contain the
 * revision of its last change and end with its hash:
 *
 *   record (`record-format`):       flags u8 · revision u53 · … · hash u64
 *   session row (`session-row`):    floor u53 · revision u53 · … · hash u64
 *   system item (`system-format`):  revision u53 · … · hash u64
 *
 * The hash covers the name and the stored bytes before it. A digest is a sum of such hashes, so a write can subtract the
 * former item without hashing it again. Encoders build the name and the stored bytes in one buffer, and hash them in one call.
 */
export const HASH_BYTES = 8;

export function itemRevision(kind: LiveItemKind, stored: Uint8Array): number {
  if (kind === ItemKind.record) return u53At(stored, 1);
  return u53At(stored, kind === ItemKind.row ? 8 : 0);
}

export function storedHashHi(stored: Uint8Array): number {
  return u32At(stored, stored.length - HASH_BYTES + 4);
}

export function storedHashLo(stored: Uint8Array): number {
  return u32At(stored, stored.length - HASH_BYTES);
}

export function addStoredHash(sum: DigestSum, stored: Uint8Array): void {
  sum.add(storedHashHi(stored), storedHashLo(stored));
}

/** The last item that was sealed, and the part before its hash. Consecutive items of one size share their `Scratch` view. */
const lastSealed = { item: EMPTY_BYTES, hashed: EMPTY_BYTES };

/** Fills in the hash of `item`, which is a name followed by stored bytes. Returns the stored bytes. */
export function sealItem(hasher: Hasher, item: Uint8Array, nameBytes: number): Uint8Array {
  const hashAt = item.length - HASH_BYTES;
  if (item !== lastSealed.item) {
    lastSealed.item = item;
    lastSealed.hashed = item.subarray(0, hashAt);
  }
  hasher.hash(lastSealed.hashed);
  putU32(item, hashAt, hasher.low);
  putU32(item, hashAt + 4, hasher.high);
  return item.subarray(nameBytes);
}

/** Whether `item`, a name followed by stored bytes, matches the hash at its end. */
export function matchesHash(hasher: Hasher, item: Uint8Array): boolean {
  hasher.hash(item.subarray(0, item.length - HASH_BYTES));
  return hasher.low === storedHashLo(item) && hasher.high === storedHashHi(item);
}
