import { concatBytes, startsWithBytes } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';

/** A request ID belongs to the prefixes that it starts with, as for roles and placement. Its receipt is copied with their keys. */

export function isReceipt(key: Uint8Array): boolean {
  return startsWithBytes(key, RECEIPT_PREFIX);
}

/** Returns where the receipts of a prefix are, or undefined if it names receipts itself, or no ID is that long. */
export function receiptsOf(prefix: Uint8Array): Uint8Array | undefined {
  const receipts = concatBytes(RECEIPT_PREFIX, prefix);
  return !isReceipt(prefix) && receipts.length <= limits.keyBytes ? receipts : undefined;
}

/** Returns the disjoint prefixes that cover the keys of a prefix and its receipts, or a wider scope of receipts. */
export function withItsReceipts(
  prefix: Uint8Array,
  receipts: Uint8Array | undefined = receiptsOf(prefix),
): Uint8Array[] {
  if (receipts === undefined || startsWithBytes(receipts, prefix)) return [prefix];
  return startsWithBytes(prefix, receipts) ? [receipts] : [receipts, prefix];
}

/** Replaces the start of a key, or that of a receipt's ID. */
export function movedKey(key: Uint8Array, fromBytes: number, to: Uint8Array, isId: boolean): Uint8Array {
  const start = isId ? RECEIPT_PREFIX.length : 0;
  return concatBytes(key.subarray(0, start), to, key.subarray(start + fromBytes));
}
