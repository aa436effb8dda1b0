import { assert, putU53, Scratch, u32At, u53At } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { ItemKind, limits } from '@flotilla/wire';
import { HASH_BYTES, itemRevision, sealItem } from '../items/item-codec.ts';
import { isU53 } from './fields.ts';

/** Stored record: flags u8 · version u53 · createVersion u53 · [expiresAt u53] · value · item hash u64. See `stub` for a cold one. */
const HAS_EXPIRY = 1;
/** Since format 3. */
export const IS_COLD = 2;
/** Since format 4, and only in a stub. */
export const IS_COMPRESSED = 4;
const EXPIRES_AT = 17;
export const RECORD_BYTES_MIN: number = EXPIRES_AT + HASH_BYTES;
export const RECORD_OVERHEAD_BYTES_MAX: number = RECORD_BYTES_MIN + 8;

/** An empty record that has expired at any log time. It is not valid in storage. */
export const EXPIRED_RECORD: Uint8Array = new Uint8Array(RECORD_OVERHEAD_BYTES_MAX);
EXPIRED_RECORD[0] = HAS_EXPIRY;
putU53(EXPIRED_RECORD, EXPIRES_AT, 1);

const itemScratch = new Scratch();

/** Returns the stored record, which is valid until the next call. Its value is `head` followed by `tail`. */
export function encodeRecord(
  hasher: Hasher,
  key: Uint8Array,
  version: number,
  createVersion: number,
  expiresAt: number,
  head: Uint8Array,
  tail: Uint8Array,
): Uint8Array {
  const keyLength = key.length;
  const begin = keyLength + (expiresAt === 0 ? EXPIRES_AT : EXPIRES_AT + 8);
  const item = itemScratch.take(begin + head.length + tail.length + HASH_BYTES);
  item.set(key, 0);
  item[keyLength] = expiresAt === 0 ? 0 : HAS_EXPIRY;
  putU53(item, keyLength + 1, version);
  putU53(item, keyLength + 9, createVersion);
  if (expiresAt !== 0) putU53(item, keyLength + EXPIRES_AT, expiresAt);
  if (head.length > 0) item.set(head, begin);
  item.set(tail, begin + head.length);
  return sealItem(hasher, item, keyLength);
}

export function recordVersion(record: Uint8Array): number {
  return itemRevision(ItemKind.record, record);
}

export function recordCreateVersion(record: Uint8Array): number {
  return u53At(record, 9);
}

/** Returns the expiry time of a record, or 0 if it does not expire. */
export function recordExpiresAt(record: Uint8Array): number {
  return ((record[0] as number) & HAS_EXPIRY) === 0 ? 0 : u53At(record, EXPIRES_AT);
}

/** Copies a record that expires, with another expiry time. The copy's hash is wrong, so it must not be stored. */
export function withExpiry(record: Uint8Array, expiresAt: number): Uint8Array {
  const copy = new Uint8Array(record);
  putU53(copy, EXPIRES_AT, expiresAt);
  return copy;
}

export function valueAt(record: Uint8Array): number {
  return ((record[0] as number) & HAS_EXPIRY) === 0 ? EXPIRES_AT : EXPIRES_AT + 8;
}

export function isCold(record: Uint8Array): boolean {
  return ((record[0] as number) & IS_COLD) !== 0;
}

export function isCompressed(record: Uint8Array): boolean {
  return ((record[0] as number) & IS_COMPRESSED) !== 0;
}

/** The length of what a stub with these flags has in place of the value. */
export function stubBytes(flags: number): number {
  return (flags & IS_COMPRESSED) === 0 ? 32 : 36;
}

export function recordValue(record: Uint8Array): Uint8Array {
  assert(!isCold(record), 'a stub has no value');
  return record.subarray(valueAt(record), record.length - HASH_BYTES);
}

/** The length of the value, whether it is local or cold. */
export function recordValueBytes(record: Uint8Array): number {
  if (isCold(record)) return u32At(record, valueAt(record));
  return record.length - HASH_BYTES - valueAt(record);
}

/** Returns whether the bytes are a well-formed stored record or stub. */
export function isValidRecord(stored: Uint8Array): boolean {
  const flags = stored[0];
  if (flags === undefined || flags > (HAS_EXPIRY | IS_COLD | IS_COMPRESSED)) return false;
  if (isCompressed(stored) && !isCold(stored)) return false;
  if (isCold(stored) && stored.length !== valueAt(stored) + stubBytes(flags) + HASH_BYTES) return false;
  const valueBytes = recordValueBytes(stored);
  if (valueBytes < 0 || valueBytes > limits.valueBytes) return false;
  if (!isU53(stored, 1) || !isU53(stored, 9)) return false;
  if ((flags & HAS_EXPIRY) !== 0 && !isU53(stored, EXPIRES_AT)) return false;
  return recordCreateVersion(stored) > 0 && recordCreateVersion(stored) <= recordVersion(stored);
}

export function isExpired(expiresAt: number, now: number): boolean {
  return expiresAt !== 0 && now >= expiresAt;
}
