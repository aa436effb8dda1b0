import { concatBytes, equalBytes, startsWithBytes } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { limits } from '@flotilla/wire';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import { shown } from './fields.ts';
import type { LoadTarget } from './load.ts';

/** A request ID belongs to the prefixes that it starts with, as for roles and placement. Its receipt is copied with their keys. */

export function isReceipt(key: Uint8Array): boolean {
  return startsWithBytes(key, RECEIPT_PREFIX);
}

/** Returns where the receipts of a prefix are, or undefined if it names receipts itself, or no ID is that long. */
export function receiptsOf(prefix: Uint8Array): Uint8Array | undefined {
  const receipts = concatBytes(RECEIPT_PREFIX, prefix);
  return !isReceipt(prefix) && receipts.length <= limits.keyBytes ? receipts : undefined;
}

/** Returns the disjoint prefixes of a copy. The receipts come first, so that a load can refuse them before it writes. */
export function withItsReceipts(prefix: Uint8Array): Uint8Array[] {
  const receipts = receiptsOf(prefix);
  return receipts === undefined || startsWithBytes(receipts, prefix) ? [prefix] : [receipts, prefix];
}

/** Replaces the start of a key, or that of a receipt's ID. */
export function movedKey(key: Uint8Array, fromBytes: number, to: Uint8Array, isId: boolean): Uint8Array {
  const start = isId ? RECEIPT_PREFIX.length : 0;
  return concatBytes(key.subarray(0, start), to, key.subarray(start + fromBytes));
}

/** The cluster has decided a request ID of the input, so the load could undo that request or later ones. */
export class RequestDecided extends CommandFailure {
  constructor(message: string) {
    super(message, ExitCode.refused, 'FLOTILLA_CONFLICT', { retry: 'never', outcome: 'unknown' });
  }
}

/** Stops a load at a receipt that the cluster has too, unless it is equal and no key is overwritten. Later records wait for the first check. */
export function withReceiptChecks(target: LoadTarget, database: Db, ifAbsent: boolean): LoadTarget {
  const check = async (key: Uint8Array, value: Uint8Array): Promise<void> => {
    const live = await database.get(key);
    if (live === undefined) return;
    const id = shown(Buffer.from(key.subarray(RECEIPT_PREFIX.length)).toString());
    if (!equalBytes(live.value, value))
      throw new RequestDecided(
        `the load has stopped, because the cluster has another outcome for the request ID ${id}. To keep that outcome although it does not match the loaded keys, add --keep-request-ids`,
      );
    if (!ifAbsent)
      throw new RequestDecided(
        `the load has stopped, because the cluster already has the request ID ${id}: later requests would count as applied after the load had undone their writes. ` +
          'Add --if-absent to keep the existing keys. Add --keep-request-ids to continue an interrupted load, or to accept that. restore --prefix can reset both keys and IDs',
      );
  };
  let first: Promise<void> | undefined;
  return {
    put(key, value, conditions) {
      const checked = isReceipt(key) ? check(key, value) : undefined;
      first ??= checked;
      if (first === undefined) return target.put(key, value, conditions);
      return Promise.all([first, checked]).then(() => target.put(key, value, conditions));
    },
  };
}
