import { EMPTY_BYTES } from '@flotilla/base';
import type { StateStore, StateView } from '@flotilla/ports';
import { ItemKind, SESSION_BYTES, sessionLimits } from '@flotilla/wire';
import { ItemHandle } from '../items/item-handle.ts';
import { rowDueAt } from '../sessions/session-row.ts';
import type { SessionTable } from '../sessions/session-table.ts';
import type { Shard } from '../shards/shard.ts';
import { heldExpiry } from '../transactions/shard-transactions.ts';
import { getOrdered, setOrdered } from './fields.ts';
import { EXPIRY_NAME_AT, expiryKey, keyUnder, kindPrefixEnd } from './keys.ts';
import type { RecordTable } from './record-table.ts';

/**
 * Removes expired records and session rows. Only log entries trigger removal. Expiry follows the shard's log
 * time and items are removed in key order, so all replicas remove the same items.
 */

/** Returns the lower bound of the expiry index keys that expire at or after `dueAt`. */
function expiriesFrom(shard: Shard, dueAt: number): Uint8Array {
  return expiryKey(shard.expiryHead, dueAt, EMPTY_BYTES);
}

/** Like `expiriesFrom`, for session rows. Their keys start with the six-byte open time. */
function rowsFrom(shard: Shard, dueAt: number): Uint8Array {
  const openedAt = new Uint8Array(8);
  setOrdered(openedAt, 0, Math.max(0, dueAt - sessionLimits.life));
  return keyUnder(shard.rowHead, openedAt.subarray(2));
}

/** Visits up to `itemsMax` expired items, records before session rows, and returns their count. */
function collectExpired(
  store: StateView,
  shard: Shard,
  now: number,
  format: number,
  itemsMax: number,
  record: ((name: Uint8Array) => void) | undefined,
  row: ((session: Uint8Array, stored: Uint8Array) => void) | undefined,
): number {
  let count = 0;
  const { expiryHead, rowHead } = shard;
  store.scan(expiriesFrom(shard, shard.nextDue), kindPrefixEnd(expiryHead), (key) => {
    const expiresAt = getOrdered(key, expiryHead.length);
    if (count === itemsMax || expiresAt > now) return false;
    const name = key.subarray(expiryHead.length + EXPIRY_NAME_AT);
    // It stays in the expiry index, so `nextDue` does not pass it.
    if (shard.transactions?.holdsExpiry(name, heldExpiry(expiresAt, format)) === true) return true;
    record?.(name.slice());
    count++;
    return true;
  });
  if (count === itemsMax) return count;
  store.scan(rowsFrom(shard, shard.nextDue), kindPrefixEnd(rowHead), (key, stored) => {
    const session = key.subarray(rowHead.length, rowHead.length + SESSION_BYTES);
    if (count === itemsMax || rowDueAt(session) > now) return false;
    row?.(session.slice(), stored);
    count++;
    return true;
  });
  return count;
}

/** The keys of the records that `removeExpired` would remove. */
export function expiredNames(
  view: StateView,
  shard: Shard,
  now: number,
  format: number,
  itemsMax: number,
): Uint8Array[] {
  const names: Uint8Array[] = [];
  if (shard.nextDue <= now)
    collectExpired(view, shard, now, format, itemsMax, (name) => names.push(name), undefined);
  return names;
}

export function countExpired(
  store: StateStore,
  shard: Shard,
  now: number,
  format: number,
  itemsMax: number,
): number {
  return collectExpired(store, shard, now, format, itemsMax, undefined, undefined);
}

/**
 * Removes up to `itemsMax` expired items in one revision. Stops removing records once their stored size
 * reaches `bytesMax`, but always removes at least one. Returns that size. Session rows must be flushed first.
 */
export function removeExpired(
  store: StateStore,
  records: RecordTable,
  sessions: SessionTable,
  shard: Shard,
  now: number,
  format: number,
  itemsMax: number,
  bytesMax: number,
): number {
  if (shard.nextDue > now) return 0;
  let bytes = 0;
  const names: Uint8Array[] = [];
  const rows: ItemHandle[] = [];
  const count = collectExpired(
    store,
    shard,
    now,
    format,
    itemsMax,
    (name) => names.push(name),
    (session, stored) => {
      const row = new ItemHandle().select(shard, ItemKind.row, session);
      row.describe(stored);
      rows.push(row);
    },
  );
  if (count > 0) {
    shard.advanceRevision();
    for (const name of names) {
      records.find(shard, name, now);
      bytes += records.storedBytes;
      records.remove();
      if (bytes >= bytesMax) break;
    }
    for (const row of rows) sessions.delete(shard, row);
  }
  findNextDue(store, shard, shard.nextDue);
  return bytes;
}

/**
 * Recomputes `shard.nextDue`. No item may expire before `since`; starting there avoids scanning the
 * tombstones of items just removed. Session rows must be flushed first.
 */
export function findNextDue(store: StateStore, shard: Shard, since: number): void {
  let due = Number.POSITIVE_INFINITY;
  const { expiryHead, rowHead } = shard;
  store.scan(expiriesFrom(shard, since), kindPrefixEnd(expiryHead), (key) => {
    due = getOrdered(key, expiryHead.length);
    return false;
  });
  store.scan(rowsFrom(shard, since), kindPrefixEnd(rowHead), (key) => {
    due = Math.min(due, rowDueAt(key.subarray(rowHead.length, rowHead.length + SESSION_BYTES)));
    return false;
  });
  shard.nextDue = due;
}
