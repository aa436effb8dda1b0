import { assert, EMPTY_BYTES, must, prefixEnd, Scratch } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import { ItemKind, limits } from '@flotilla/wire';
import { ItemHandle } from '../items/item-handle.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { keyUnder } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';
import { encodeSystemItem, payloadOf, type SystemItemType, systemItemName } from './system-format.ts';

export function systemItemKey({ systemHead }: Shard, type: SystemItemType, id: Uint8Array): Uint8Array {
  return keyUnder(systemHead, systemItemName(type, id));
}

function endOf(prefix: Uint8Array): Uint8Array {
  return must(prefixEnd(prefix), 'a key after the items of a type');
}

/** Reads and writes system items. Changes happen at the shard's current revision, so the caller takes a new one first. */
export class SystemItems {
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #writer: ItemWriter;
  readonly #item = new ItemHandle(new Scratch());

  constructor(store: StateStore, hasher: Hasher, writer: ItemWriter) {
    this.#store = store;
    this.#hasher = hasher;
    this.#writer = writer;
  }

  /** Returns the payload, which is valid until the next call to the store. */
  get(shard: Shard, type: SystemItemType, id: Uint8Array): Uint8Array | undefined {
    const stored = this.#store.get(systemItemKey(shard, type, id));
    return stored && payloadOf(stored);
  }

  /** Visits the items of a type whose IDs start with `idPrefix`, in order, until `visit` returns false. It must not call the store. */
  scan(
    shard: Shard,
    type: SystemItemType,
    fromId: Uint8Array,
    visit: (id: Uint8Array, payload: Uint8Array) => boolean,
    idPrefix: Uint8Array = EMPTY_BYTES,
  ): void {
    const head = systemItemKey(shard, type, EMPTY_BYTES);
    this.#store.scan(keyUnder(head, fromId), endOf(keyUnder(head, idPrefix)), (key, stored) =>
      visit(key.subarray(head.length), payloadOf(stored)),
    );
  }

  /** Visits the last item of a type whose ID starts with `idPrefix`, if there is one. `visit` must not call the store. */
  last(
    shard: Shard,
    type: SystemItemType,
    idPrefix: Uint8Array,
    visit: (id: Uint8Array, payload: Uint8Array) => void,
  ): void {
    const head = systemItemKey(shard, type, EMPTY_BYTES);
    const visitOne = (key: Uint8Array, stored: Uint8Array): boolean => {
      visit(key.subarray(head.length), payloadOf(stored));
      return false;
    };
    const from = keyUnder(head, idPrefix);
    this.#store.scan(from, endOf(from), visitOne, { reverse: true });
  }

  /** Stores a system item. `revision` may be any that the caller has taken. */
  put(
    shard: Shard,
    type: SystemItemType,
    id: Uint8Array,
    payload: Uint8Array,
    revision: number = shard.revision,
  ): void {
    const name = systemItemName(type, id);
    this.#replace(shard, name, this.#encode(name, revision, payload));
  }

  /** Like `put` for an item that is known to be absent. It saves the lookup. */
  insert(shard: Shard, type: SystemItemType, id: Uint8Array, payload: Uint8Array): void {
    const name = systemItemName(type, id);
    const item = this.#item.select(shard, ItemKind.system, name);
    this.#writer.replace(shard, item, this.#encode(name, shard.revision, payload));
  }

  delete(shard: Shard, type: SystemItemType, id: Uint8Array): void {
    this.#replace(shard, systemItemName(type, id), undefined);
  }

  #encode(name: Uint8Array, revision: number, payload: Uint8Array): Uint8Array {
    assert(name.length <= limits.systemNameBytes, () => `a system item has a name of ${name.length} bytes`);
    return encodeSystemItem(this.#hasher, name, revision, payload);
  }

  #replace(shard: Shard, name: Uint8Array, stored: Uint8Array | undefined): void {
    const item = this.#item.select(shard, ItemKind.system, name);
    item.describe(this.#store.get(item.key));
    this.#writer.replace(shard, item, stored);
  }
}
