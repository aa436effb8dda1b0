import { EMPTY_BYTES } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { ItemKind, SESSION_BYTES, sessionLimits } from '@flotilla/wire';
import type { ChangeIndex } from './change-index.ts';
import { getOrdered, setOrdered } from './fields.ts';
import { EXPIRY_NAME_AT, expiryKey, headEnd, keyUnder } from './keys.ts';
import type { RecordTable } from './record-table.ts';
import { forgetStoredRow, rowDueAt, storedRowRevision } from './session-row.ts';
import type { SessionTable } from './session-table.ts';
import type { Shard } from './shard.ts';

/**
 * Removal of what expired. Only entries remove: which items are due follows from the shard's own time, and
 * their order is that of the keys, so every replica takes the same ones away.
 */

/** Where the expiry index has what falls due at this time or later. */
function expiriesFrom(shard: Shard, dueAt: number): Uint8Array {
  return expiryKey(shard.expiryHead, dueAt, EMPTY_BYTES);
}

/** The same for session rows, whose keys begin with the six bytes of the time of their opening. */
function rowsFrom(shard: Shard, dueAt: number): Uint8Array {
  const openedAt = new Uint8Array(8);
  setOrdered(openedAt, 0, Math.max(0, dueAt - sessionLimits.life));
  return keyUnder(shard.rowHead, openedAt.subarray(2));
}

/** Collects up to `itemsMax` due records, then session rows; returns how many there are. */
function collectDue(
  store: StateStore,
  shard: Shard,
  now: number,
  itemsMax: number,
  record: ((name: Uint8Array) => void) | undefined,
  row: ((session: Uint8Array, stored: Uint8Array) => void) | undefined,
): number {
  let count = 0;
  const { expiryHead, rowHead } = shard;
  store.scan(expiriesFrom(shard, shard.nextDue), headEnd(expiryHead), (key) => {
    if (count === itemsMax || getOrdered(key, expiryHead.length) > now) return false;
    record?.(key.slice(expiryHead.length + EXPIRY_NAME_AT));
    count++;
    return true;
  });
  if (count === itemsMax) return count;
  store.scan(rowsFrom(shard, shard.nextDue), headEnd(rowHead), (key, stored) => {
    const session = key.subarray(rowHead.length, rowHead.length + SESSION_BYTES);
    if (count === itemsMax || rowDueAt(session) > now) return false;
    row?.(session.slice(), stored);
    count++;
    return true;
  });
  return count;
}

export function countDue(store: StateStore, shard: Shard, now: number, itemsMax: number): number {
  return collectDue(store, shard, now, itemsMax, undefined, undefined);
}

/**
 * Removes up to `itemsMax` due items under one revision, fewer if they are large: at least one, and none after `bytesMax`
 * stored bytes. Returns how many bytes that were. Session rows must have been written back.
 */
export function removeDue(
  store: StateStore,
  records: RecordTable,
  sessions: SessionTable,
  changes: ChangeIndex,
  shard: Shard,
  now: number,
  itemsMax: number,
  bytesMax: number,
): number {
  if (shard.nextDue > now) return 0;
  let bytes = 0;
  const names: Uint8Array[] = [];
  const gone: { readonly session: Uint8Array; readonly revision: number; readonly bytes: number }[] = [];
  const count = collectDue(
    store,
    shard,
    now,
    itemsMax,
    (name) => names.push(name),
    (session, stored) => {
      gone.push({ session, revision: storedRowRevision(stored), bytes: SESSION_BYTES + stored.length });
      forgetStoredRow(shard, stored);
    },
  );
  if (count > 0) {
    shard.revision++;
    shard.dirty = true;
    for (const name of names) {
      records.find(shard, name, now);
      bytes += records.storedBytes;
      records.remove();
      if (bytes >= bytesMax) break;
    }
    const open = shard.openExport;
    for (const { session, revision, bytes } of gone) {
      if (open !== undefined) {
        changes.note(open, ItemKind.row, session, revision, bytes, shard.revision, SESSION_BYTES);
      }
      store.delete(keyUnder(shard.rowHead, session));
      sessions.forget(shard, session);
    }
  }
  findNextDue(store, shard, shard.nextDue);
  return bytes;
}

/**
 * Looks up the first item to fall due; nothing does before `since`. To begin there spares the store a walk over what was
 * removed just now. Session rows must have been written back.
 */
export function findNextDue(store: StateStore, shard: Shard, since: number): void {
  let due = Number.POSITIVE_INFINITY;
  const { expiryHead, rowHead } = shard;
  store.scan(expiriesFrom(shard, since), headEnd(expiryHead), (key) => {
    due = getOrdered(key, expiryHead.length);
    return false;
  });
  store.scan(rowsFrom(shard, since), headEnd(rowHead), (key) => {
    due = Math.min(due, rowDueAt(key.subarray(rowHead.length, rowHead.length + SESSION_BYTES)));
    return false;
  });
  shard.nextDue = due;
}
