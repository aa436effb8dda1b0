import { CorruptionError, EMPTY_BYTES, Reader } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';

/**
 * Disk format of a state value: a checksum of key and value (4 bytes, little-endian), then the value.
 * Including the key detects a misplaced value.
 */
export const SUM_BYTES = 4;
/**
 * Key bytes shown in errors: enough for group, replica and shard, but none of the user's key. These errors
 * appear in logs, reports and the unauthenticated `/readyz` response.
 */
const REPORTED_KEY_BYTES = 20;

/** Returns a view of the value. Throws `CorruptionError`. */
export function decodeState(hasher: Hasher, key: Uint8Array, bytes: Uint8Array): Uint8Array {
  const value = verifiedState(hasher, key, bytes);
  if (value !== undefined) return value;
  throw corruptRecord(key);
}

export function corruptRecord(key: Uint8Array): CorruptionError {
  const place = key.subarray(0, REPORTED_KEY_BYTES).toHex();
  return new CorruptionError(
    `state: the checksum of a value whose key begins with ${place} does not match; the stored data is ` +
      'corrupt. The replica must not serve requests, and must be replaced under a new raft id',
    { place },
  );
}

/**
 * The ranges that were written ahead of a checkpoint, stored as a value without a key: each bound after its length (u16).
 * The bounds are views. Throws `CorruptionError`.
 */
export function decodeAhead(hasher: Hasher, note: Uint8Array): readonly KeyRange[] {
  if (note.length === 0) return [];
  const bounds = verifiedState(hasher, EMPTY_BYTES, note);
  if (bounds === undefined) {
    throw new CorruptionError(
      'state: the record of the last commit is corrupt, so the contents of the last checkpoint are unknown',
      {},
    );
  }
  const ranges: KeyRange[] = [];
  for (const from = new Reader(bounds); from.remaining > 0;) {
    ranges.push({ from: from.raw(from.u16()), to: from.raw(from.u16()) });
  }
  return ranges;
}

/** Returns a view of the value, or undefined on a checksum mismatch. */
export function verifiedState(hasher: Hasher, key: Uint8Array, bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < SUM_BYTES) return undefined;
  const value = bytes.subarray(SUM_BYTES);
  return storedSum(bytes) === checksum(hasher, key, hasher.hash(value)) ? value : undefined;
}

/** Tests candidate keys against the checksum of one stored value, which is hashed only once. */
export function keyMatcher(hasher: Hasher, bytes: Uint8Array): (key: Uint8Array) => boolean {
  if (bytes.length < SUM_BYTES) return () => false;
  const sum = storedSum(bytes);
  const valueHash = hasher.hash(bytes.subarray(SUM_BYTES));
  return (key) => checksum(hasher, key, valueHash) === sum;
}

function storedSum(bytes: Uint8Array): number {
  const low = (bytes[0] as number) | ((bytes[1] as number) << 8) | ((bytes[2] as number) << 16);
  return low | ((bytes[3] as number) << 24);
}

/**
 * Combines two hashes, because key and value are not contiguous. The factor makes the combination asymmetric.
 */
export function checksum(hasher: Hasher, key: Uint8Array, valueHash: number): number {
  return (Math.imul(hasher.hash(key), 0x9e3779b1) + valueHash) | 0;
}
