import { EMPTY_BYTES, type Scratch } from '@flotilla/base';
import { ItemKind, type LiveItemKind } from '@flotilla/wire';
import { isCold, recordExpiresAt, recordValueBytes } from '../records/record-format.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';
import { itemRevision, storedHashHi, storedHashLo } from './item-codec.ts';

/**
 * Names one item, and remembers what `ItemWriter` must know about its stored bytes in order to replace them. It retains none
 * of those bytes, so it outlives calls to the store. All numbers are 0 if the item does not exist.
 */
export class ItemHandle {
  kind: LiveItemKind = ItemKind.record;
  name: Uint8Array = EMPTY_BYTES;
  /** The key in the store. */
  key: Uint8Array = EMPTY_BYTES;
  revision = 0;
  storedBytes = 0;
  hashHi = 0;
  hashLo = 0;
  /** 0 unless the item is a record. */
  valueBytes = 0;
  expiresAt = 0;
  isCold = false;
  readonly #keyScratch: Scratch | undefined;

  /** A handle that is used for many items takes a `Scratch`, so that `select` allocates no key. */
  constructor(keyScratch?: Scratch) {
    this.#keyScratch = keyScratch;
  }

  get exists(): boolean {
    return this.storedBytes > 0;
  }

  /** Names an item, which counts as absent until `describe` is called. Retains `name`. */
  select(copy: ShardCopy, kind: LiveItemKind, name: Uint8Array): this {
    const head = copy.headOf(kind);
    const length = head.length + name.length;
    const key = this.#keyScratch?.take(length) ?? new Uint8Array(length);
    key.set(head, 0);
    key.set(name, head.length);
    this.kind = kind;
    this.name = name;
    this.key = key;
    this.describe(undefined);
    return this;
  }

  /** Notes what the store holds under `key`. */
  describe(stored: Uint8Array | undefined): void {
    const exists = stored !== undefined;
    const isRecord = exists && this.kind === ItemKind.record;
    this.revision = exists ? itemRevision(this.kind, stored) : 0;
    this.storedBytes = exists ? stored.length : 0;
    this.hashHi = exists ? storedHashHi(stored) : 0;
    this.hashLo = exists ? storedHashLo(stored) : 0;
    this.valueBytes = isRecord ? recordValueBytes(stored) : 0;
    this.isCold = isRecord && isCold(stored);
    this.expiresAt = isRecord ? recordExpiresAt(stored) : 0;
  }
}
