import { assert, EMPTY_BYTES, Scratch } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import { ItemKind, limits } from '@flotilla/wire';
import type { ChangeIndex } from '../moves/change-index.ts';
import { getU32, getU53, isU53, setU32, setU53 } from '../records/fields.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';

/**
 * System items hold the state of transactions, watches, restores and splits. Like records, they belong to a shard: they
 * move with it, and its digest of session rows covers them.
 *
 *   name: type u8 · ID      stored: revision u53 · payload · item hash u64
 */

export const SystemItemType = { intent: 1, decision: 2, feed: 3, event: 4, restore: 6, splits: 7 } as const;
export type SystemItemType = (typeof SystemItemType)[keyof typeof SystemItemType];

const PAYLOAD_AT = 8;
const HASH_BYTES = 8;
/** The target of a move reads each item that a tombstone removes; see `RecordTable`. */
const REMOVED_PER_WEIGHT = 64;

const itemScratch = new Scratch();

export function systemItemRevision(stored: Uint8Array): number {
  return getU53(stored, 0);
}

export function isValidSystemItem(stored: Uint8Array): boolean {
  return stored.length >= PAYLOAD_AT + HASH_BYTES && isU53(stored, 0) && systemItemRevision(stored) > 0;
}

export function subtractSystemItem(shard: Shard, stored: Uint8Array): void {
  const at = stored.length - HASH_BYTES;
  shard.rows.subtract(getU32(stored, at + 4), getU32(stored, at));
}

export function payloadOf(stored: Uint8Array): Uint8Array {
  return stored.subarray(PAYLOAD_AT, stored.length - HASH_BYTES);
}

export function systemItemKey({ systemHead }: Shard, type: SystemItemType, id: Uint8Array): Uint8Array {
  const key = new Uint8Array(systemHead.length + 1 + id.length);
  key.set(systemHead);
  key[systemHead.length] = type;
  key.set(id, systemHead.length + 1);
  return key;
}

/** Changes happen at the shard's current revision, so the caller takes a new one first. */
export class SystemItems {
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #changes: ChangeIndex;

  constructor(store: StateStore, hasher: Hasher, changes: ChangeIndex) {
    this.#store = store;
    this.#hasher = hasher;
    this.#changes = changes;
  }

  /** Returns the payload, which is valid until the next call to the store. */
  get(shard: Shard, type: SystemItemType, id: Uint8Array): Uint8Array | undefined {
    const stored = this.#store.get(systemItemKey(shard, type, id));
    return stored && payloadOf(stored);
  }

  /** Visits the items of a type in ID order, until `visit` returns false. It must not call the store. */
  scan(
    shard: Shard,
    type: SystemItemType,
    fromId: Uint8Array,
    visit: (id: Uint8Array, payload: Uint8Array) => boolean,
  ): void {
    const head = systemItemKey(shard, type, EMPTY_BYTES);
    this.#store.scan(keyUnder(head, fromId), kindPrefixEnd(head), (key, stored) =>
      visit(key.subarray(head.length), payloadOf(stored)),
    );
  }

  /** Visits the item of a type with the highest ID, if there is one. `visit` must not call the store. */
  last(shard: Shard, type: SystemItemType, visit: (id: Uint8Array, payload: Uint8Array) => void): void {
    const head = systemItemKey(shard, type, EMPTY_BYTES);
    const visitOne = (key: Uint8Array, stored: Uint8Array): boolean => {
      visit(key.subarray(head.length), payloadOf(stored));
      return false;
    };
    this.#store.scan(head, kindPrefixEnd(head), visitOne, { reverse: true });
  }

  put(shard: Shard, type: SystemItemType, id: Uint8Array, payload: Uint8Array): void {
    const key = systemItemKey(shard, type, id);
    const name = key.subarray(shard.systemHead.length);
    assert(name.length <= limits.systemNameBytes, () => `a system item has a name of ${name.length} bytes`);
    const hashAt = name.length + PAYLOAD_AT + payload.length;
    const item = itemScratch.take(hashAt + HASH_BYTES);
    item.set(name);
    setU53(item, name.length, shard.revision);
    item.set(payload, name.length + PAYLOAD_AT);
    const hasher = this.#hasher;
    hasher.hash(item.subarray(0, hashAt));
    setU32(item, hashAt, hasher.low);
    setU32(item, hashAt + 4, hasher.high);
    shard.rows.add(hasher.high, hasher.low);
    this.#replace(shard, key, this.#store.get(key), item.length);
    this.#store.put(key, item.subarray(name.length));
    shard.split?.mirrorPut(this.#store, hasher, ItemKind.system, name, item.subarray(name.length));
  }

  delete(shard: Shard, type: SystemItemType, id: Uint8Array): void {
    const key = systemItemKey(shard, type, id);
    const stored = this.#store.get(key);
    if (stored === undefined) return;
    const name = key.subarray(shard.systemHead.length);
    this.#replace(shard, key, stored, name.length + Math.floor(stored.length / REMOVED_PER_WEIGHT));
    this.#store.delete(key);
    shard.split?.mirrorDelete(this.#store, ItemKind.system, name);
  }

  /** Takes the former item out of the digest, saves it for a backup, and records the change for an open move. */
  #replace(shard: Shard, key: Uint8Array, former: Uint8Array | undefined, bytes: number): void {
    shard.dirty = true;
    if (former !== undefined) subtractSystemItem(shard, former);
    const { mark } = shard;
    if (mark === undefined && shard.openExport === undefined) return;
    const name = key.subarray(shard.systemHead.length);
    const revision = former === undefined ? 0 : systemItemRevision(former);
    const formerBytes = name.length + (former?.length ?? 0);
    const isInBackups = name[0] === SystemItemType.intent || name[0] === SystemItemType.decision;
    if (former !== undefined && isInBackups) mark?.saveImage(this.#store, mark.systemHead, key, revision);
    if (shard.openExport === undefined) return;
    this.#changes.record(
      shard.openExport,
      ItemKind.system,
      name,
      revision,
      formerBytes,
      shard.revision,
      bytes,
    );
  }
}
