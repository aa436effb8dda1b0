import { EMPTY_BYTES } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import { DigestSum, ItemKind, type LiveItemKind, shardOf } from '@flotilla/wire';
import { compareToCursor, cursorAt, cursorEnd } from '../moves/cursor.ts';
import { itemHead } from '../moves/item-kinds.ts';
import { getU32 } from '../records/fields.ts';
import { expiryKey, keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { recordExpiresAt, recordValueBytes } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import { payloadOf, SystemItemType } from '../system/system-items.ts';
import { eventKey } from '../watch/history.ts';

const END = cursorEnd(2);
/** The work of copying one item, apart from its bytes. */
const ITEM_WEIGHT = 64;
const HASH_BYTES = 8;

interface Item {
  readonly kind: LiveItemKind;
  readonly name: Uint8Array;
  readonly stored: Uint8Array;
}

/**
 * The two halves that a serving shard is being copied into. They hold exactly the parent's current items before the cursor,
 * because every change of such an item is repeated in them.
 */
export class Split {
  /** Keeps the parent's number. Until the switch, only the generation, digests and counts of a half are in use. */
  readonly lower: Shard;
  readonly upper: Shard;
  /** The part of the parent's digest of rows that the lower half lacks. */
  readonly upperEvents: DigestSum = new DigestSum();
  cursor: Uint8Array = EMPTY_BYTES;
  /** The weight of the items copied, less that of the writes ahead of the cursor. Not stored: it serves only for pacing. */
  progressBytes = 0;

  constructor(lower: Shard, upper: Shard) {
    this.lower = lower;
    this.upper = upper;
  }

  get isCopied(): boolean {
    return this.cursor[0] === END[0];
  }

  /** Copies the next items. Session rows must be flushed first. */
  copy(store: StateStore, hasher: Hasher, parent: Shard, bytesMax: number): void {
    const { items, next, bytes } = readItems(store, parent, this.cursor, bytesMax);
    for (const item of items) {
      for (const half of this.#halvesOf(hasher, item)) this.#add(store, half, item);
    }
    this.cursor = next;
    this.progressBytes += bytes + items.length * ITEM_WEIGHT;
  }

  /** Repeats a write of the parent. The bytes must not be borrowed from the store. */
  mirrorPut(
    store: StateStore,
    hasher: Hasher,
    kind: LiveItemKind,
    name: Uint8Array,
    stored: Uint8Array,
  ): void {
    if (!this.#hasPassed(kind, name)) {
      this.progressBytes -= name.length + stored.length + ITEM_WEIGHT;
      return;
    }
    const item = { kind, name, stored };
    for (const half of this.#halvesOf(hasher, item)) {
      this.#remove(store, half, kind, name);
      this.#add(store, half, item);
    }
  }

  mirrorDelete(store: StateStore, kind: LiveItemKind, name: Uint8Array): void {
    if (!this.#hasPassed(kind, name)) return;
    for (const half of [this.lower, this.upper]) this.#remove(store, half, kind, name);
  }

  /** Whether the digests of the halves, which come from the items copied, add up to those of the parent. */
  addsUpTo(parent: Shard): boolean {
    const { lower, upper } = this;
    return (
      sumOf(lower.records, upper.records).equals(parent.records) &&
      sumOf(lower.rows, this.upperEvents).equals(parent.rows)
    );
  }

  #hasPassed(kind: LiveItemKind, name: Uint8Array): boolean {
    return compareToCursor(kind, name, this.cursor) < 0;
  }

  #halvesOf(hasher: Hasher, { kind, name, stored }: Item): readonly Shard[] {
    const { lower, upper } = this;
    if (kind === ItemKind.record) return [this.#halfOf(hasher, name)];
    // A row does not say which key a result belongs to.
    if (kind === ItemKind.row) return [lower, upper];
    if (name[0] === SystemItemType.event) return [this.#halfOf(hasher, eventKey(payloadOf(stored)))];
    // Participants and homes refer to each other by shard number.
    if (name[0] === SystemItemType.intent || name[0] === SystemItemType.decision) return [lower];
    return [lower, upper];
  }

  #halfOf(hasher: Hasher, key: Uint8Array): Shard {
    const { lower, upper } = this;
    return shardOf(key, 2 * (upper.number - lower.number), hasher) === upper.number ? upper : lower;
  }

  #add(store: StateStore, half: Shard, item: Item): void {
    const expiry = expiryKeyOf(half, item);
    this.#count(half, item, 1);
    store.put(keyUnder(itemHead(half, item.kind), item.name), item.stored);
    if (expiry !== undefined) store.put(expiry, EMPTY_BYTES);
  }

  #remove(store: StateStore, half: Shard, kind: LiveItemKind, name: Uint8Array): void {
    const key = keyUnder(itemHead(half, kind), name);
    const stored = store.get(key);
    if (stored === undefined) return;
    const item = { kind, name, stored };
    const expiry = expiryKeyOf(half, item);
    this.#count(half, item, -1);
    store.delete(key);
    if (expiry !== undefined) store.delete(expiry);
  }

  #count(half: Shard, { kind, name, stored }: Item, sign: 1 | -1): void {
    addHash(kind === ItemKind.record ? half.records : half.rows, stored, sign);
    if (kind === ItemKind.record) {
      half.recordCount += sign;
      half.recordBytes += sign * (name.length + recordValueBytes(stored));
    } else if (kind === ItemKind.row) {
      half.rowCount += sign;
    } else if (half === this.upper && name[0] === SystemItemType.event) {
      addHash(this.upperEvents, stored, sign);
    }
  }
}

/** Returns copies of the items from `cursor` on, and the cursor after them. */
function readItems(
  store: StateStore,
  parent: Shard,
  cursor: Uint8Array,
  bytesMax: number,
): { readonly items: readonly Item[]; readonly next: Uint8Array; readonly bytes: number } {
  const items: Item[] = [];
  let next = END;
  let bytes = 0;
  for (const kind of [ItemKind.record, ItemKind.row, ItemKind.system]) {
    if (next !== END || kind < (cursor[0] ?? 0)) continue;
    const head = itemHead(parent, kind);
    const from = kind === cursor[0] ? keyUnder(head, cursor.subarray(1)) : head;
    store.scan(from, kindPrefixEnd(head), (key, stored) => {
      const name = key.subarray(head.length);
      if (items.length > 0 && bytes + items.length * ITEM_WEIGHT >= bytesMax) {
        next = cursorAt(kind, name);
        return false;
      }
      items.push({ kind, name: new Uint8Array(name), stored: new Uint8Array(stored) });
      bytes += name.length + stored.length;
      return true;
    });
  }
  return { items, next, bytes };
}

function expiryKeyOf(half: Shard, { kind, name, stored }: Item): Uint8Array | undefined {
  const expiresAt = kind === ItemKind.record ? recordExpiresAt(stored) : 0;
  return expiresAt === 0 ? undefined : expiryKey(half.expiryHead, expiresAt, name);
}

/** Every stored item ends with its hash. */
function addHash(sum: DigestSum, stored: Uint8Array, sign: 1 | -1): void {
  const at = stored.length - HASH_BYTES;
  if (sign > 0) sum.add(getU32(stored, at + 4), getU32(stored, at));
  else sum.subtract(getU32(stored, at + 4), getU32(stored, at));
}

function sumOf(...parts: readonly DigestSum[]): DigestSum {
  const sum = new DigestSum();
  for (const { hi, lo } of parts) sum.add(hi, lo);
  return sum;
}
