import { putU53, Scratch } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { ItemKind } from '@flotilla/wire';
import { HASH_BYTES, itemRevision, sealItem } from '../items/item-codec.ts';
import { isU53 } from '../records/fields.ts';

/**
 * System items hold the state of sessions, transactions, watches, locks, journals, restores, splits and tiering. Like records, they belong to a shard: they
 * move with it, and its digest of session rows covers them.
 *
 *   name: type u8 · ID      stored: revision u53 · payload · item hash u64
 */

export const SystemItemType = {
  intent: 1,
  decision: 2,
  feed: 3,
  event: 4,
  restore: 6,
  splits: 7,
  waiter: 10,
  ages: 12,
  sessionCutoff: 13,
  journal: 14,
  journalChunk: 15,
  standby: 16,
} as const;
export type SystemItemType = (typeof SystemItemType)[keyof typeof SystemItemType];

const PAYLOAD_AT = 8;

const itemScratch = new Scratch();

export function systemItemName(type: SystemItemType, id: Uint8Array): Uint8Array {
  const name = new Uint8Array(1 + id.length);
  name[0] = type;
  name.set(id, 1);
  return name;
}

/** Returns the stored item, which is valid until the next call. */
export function encodeSystemItem(
  hasher: Hasher,
  name: Uint8Array,
  revision: number,
  payload: Uint8Array,
): Uint8Array {
  const item = itemScratch.take(name.length + PAYLOAD_AT + payload.length + HASH_BYTES);
  item.set(name);
  putU53(item, name.length, revision);
  item.set(payload, name.length + PAYLOAD_AT);
  return sealItem(hasher, item, name.length);
}

export function isValidSystemItem(stored: Uint8Array): boolean {
  return (
    stored.length >= PAYLOAD_AT + HASH_BYTES && isU53(stored, 0) && itemRevision(ItemKind.system, stored) > 0
  );
}

export function payloadOf(stored: Uint8Array): Uint8Array {
  return stored.subarray(PAYLOAD_AT, stored.length - HASH_BYTES);
}
