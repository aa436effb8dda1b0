import { assert, putU32, Scratch, u32At } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { ItemKind, type LiveItemKind, limits } from '@flotilla/wire';
import { itemRevision } from '../items/item-codec.ts';
import type { ItemHandle } from '../items/item-handle.ts';
import { getOrdered, setOrdered } from '../records/fields.ts';
import { kindPrefixEnd } from '../records/keys.ts';
import type { OpenExport } from '../shards/shard.ts';

/**
 * The change index of an export tells the target which items it must fetch again. Every item changed or
 * deleted after revision `baseRevision` has an entry at the revision of its last change. Entries hold names, never
 * values; an entry whose item no longer exists is a tombstone.
 *
 *   key: revision u64, big-endian · kind u8 · name      value: size of name and stored item, u32
 *
 * Changing an item removes its previous entry. Recreating a deleted item leaves a stale tombstone, which
 * readers skip. Session rows are indexed when they are flushed, at the latest when the transaction ends, and
 * only with their last change. The resulting index is the same as on a replica that flushed after every
 * change.
 */

/** Fixed overhead per entry. An entry's weight is this plus the size of its item. */
const CHANGE_BYTES = 64;
/** Limits the reads that the tombstones of one delta cause to 16 MiB. */
const REMOVED_PER_WEIGHT = 64;
const KIND_AT = 8;
const NAME_AT = 9;
const VALUE_BYTES = 4;
/** Maximum entries that the tally advances over per call. It overestimates until it has caught up. */
const TALLY_STEP = 4096;

interface Change {
  readonly revision: number;
  /** The live kind, whether or not the item still exists. */
  readonly kind: LiveItemKind;
  readonly name: Uint8Array;
}

export interface ChangeList {
  /** In ascending revision order. */
  readonly changes: readonly Change[];
  /** The list is complete up to this revision. Undefined if it contains all changes. */
  readonly to: number | undefined;
}

export interface ListLimit {
  /** Maximum weight of the list. A single revision may exceed it. */
  readonly bytesMax: number;
  /** Whether the largest item is excluded from the weight. */
  readonly excludesLargest: boolean;
}

type Visit = (revision: number, weight: number, key: Uint8Array) => boolean;

/** What a stored entry adds to the size of its index. */
export function changeWeight(value: Uint8Array): number {
  return CHANGE_BYTES + u32At(value, 0);
}

/**
 * Returns the extra weight of a tombstone. The target reads each record or system item that a tombstone removes, so
 * the tombstone weighs a part of it.
 */
function tombstoneBytes({ kind, storedBytes }: ItemHandle): number {
  return kind === ItemKind.row ? 0 : Math.floor(storedBytes / REMOVED_PER_WEIGHT);
}

export class ChangeIndex {
  readonly #store: StateStore;
  readonly #scratch = new Scratch();

  constructor(store: StateStore) {
    this.#store = store;
  }

  /** Records that `item` is about to be replaced by `stored`, or deleted at `shardRevision` if `stored` is undefined. */
  record(open: OpenExport, item: ItemHandle, stored: Uint8Array | undefined, shardRevision: number): void {
    const { kind, name, revision: former } = item;
    const revision = stored === undefined ? shardRevision : itemRevision(kind, stored);
    const bytes = name.length + (stored?.length ?? tombstoneBytes(item));
    assert(
      revision > open.baseRevision,
      () => `change at revision ${revision} is not after export start ${open.baseRevision}`,
    );
    const length = open.head.length + NAME_AT + name.length;
    if (former > open.baseRevision) {
      const key = this.#scratch.take(length);
      this.#writeKey(key, open, former, kind, name);
      this.#store.delete(key, VALUE_BYTES);
      addWeight(open, former, -CHANGE_BYTES - name.length - item.storedBytes);
    }
    const entry = this.#scratch.take(length + VALUE_BYTES);
    this.#writeKey(entry, open, revision, kind, name);
    putU32(entry, length, bytes);
    this.#store.put(entry.subarray(0, length), entry.subarray(length));
    addWeight(open, revision, CHANGE_BYTES + bytes);
  }

  #writeKey(key: Uint8Array, open: OpenExport, revision: number, kind: number, name: Uint8Array): void {
    const at = open.head.length;
    key.set(open.head, 0);
    setOrdered(key, at, revision);
    key[at + KIND_AT] = kind;
    key.set(name, at + NAME_AT);
  }

  #scan(open: OpenExport, after: number, visit: Visit): void {
    const { head } = open;
    this.#store.scan(startKeyAt(open, after + 1), kindPrefixEnd(head), (key, value) =>
      visit(getOrdered(key, head.length), changeWeight(value), key),
    );
  }

  /** Lists the changes after a revision. Never splits a revision, and returns at least one if any exists. */
  list(open: OpenExport, after: number, cut: ListLimit): ChangeList {
    const changes: Change[] = [];
    const nameAt = open.head.length + NAME_AT;
    const sum = new WeightSum();
    /** Number of changes that belong to fully listed revisions. */
    let completeCount = 0;
    let to: number | undefined;
    this.#scan(open, after, (revision, weight, key) => {
      const last = changes.at(-1)?.revision ?? revision;
      if (last !== revision) completeCount = changes.length;
      const isFull = completeCount > 0 && sum.with(weight, cut.excludesLargest) > cut.bytesMax;
      if (isFull) {
        changes.length = completeCount;
        to = changes.at(-1)?.revision;
        return false;
      }
      sum.add(weight);
      changes.push({ revision, kind: key[nameAt - 1] as LiveItemKind, name: key.slice(nameAt) });
      return true;
    });
    return { changes, to };
  }

  /**
   * Returns the exact weight of the changes after a revision, excluding the largest item, or undefined if it
   * exceeds the freeze limit. The scan stops at the limit, and entries have a minimum weight, so its cost is
   * bounded.
   */
  exactPendingBytes(open: OpenExport, after: number): number | undefined {
    const sum = new WeightSum();
    this.#scan(open, after, (_, weight) => {
      sum.add(weight);
      return sum.withoutLargest <= limits.freezeBytes;
    });
    return sum.withoutLargest <= limits.freezeBytes ? sum.withoutLargest : undefined;
  }

  /**
   * Returns the weight of the changes after a revision: exact within the freeze limit, otherwise estimated.
   */
  openBytes(open: OpenExport, after: number): number {
    return this.exactPendingBytes(open, after) ?? this.talliedBytes(open, after);
  }

  /**
   * Returns an upper bound on the weight of the changes after a revision, without scanning them all. The
   * tally is a running total of the entries after `talliedTo`, which advances as the target consumes changes.
   * After a restart it catches up from `baseRevision` in steps.
   */
  talliedBytes(open: OpenExport, after: number): number {
    if (after < open.talliedTo || open.talliedTo < open.baseRevision) {
      open.talliedTo = open.baseRevision;
      open.tallied = open.bytes;
    }
    // The common case for page requests. Even an empty scan would cost a seek.
    if (after === open.talliedTo) return open.tallied;
    let count = 0;
    let walked = 0;
    let at = open.talliedTo;
    let end = after;
    this.#scan(open, open.talliedTo, (revision, weight) => {
      if (revision > after) return false;
      if (revision !== at && count >= TALLY_STEP) {
        end = at;
        return false;
      }
      at = revision;
      walked += weight;
      count++;
      return true;
    });
    open.talliedTo = Math.max(open.talliedTo, end);
    open.tallied -= walked;
    return open.tallied;
  }

  /** Advances `baseRevision` towards `to` over a bounded number of entries, and deletes those entries. */
  trim(open: OpenExport, to: number): void {
    let count = 0;
    let dropped = 0;
    let at = open.baseRevision;
    let end = to;
    this.#scan(open, open.baseRevision, (revision, weight) => {
      if (revision > to) return false;
      if (revision !== at && count >= limits.trimEntries) {
        end = at;
        return false;
      }
      at = revision;
      dropped += weight;
      count++;
      return true;
    });
    this.#store.deleteRange(startKeyAt(open, open.baseRevision + 1), startKeyAt(open, end + 1));
    open.bytes -= dropped;
    open.baseRevision = end;
  }
}

/** Total and maximum of a set of entry weights. */
class WeightSum {
  #total = 0;
  #largest = 0;

  add(weight: number): void {
    this.#total += weight;
    if (weight > this.#largest) this.#largest = weight;
  }

  with(weight: number, excludesLargest: boolean): number {
    return this.#total + weight - (excludesLargest ? Math.max(weight, this.#largest) : 0);
  }

  get withoutLargest(): number {
    return this.#total - this.#largest;
  }
}

function addWeight(open: OpenExport, revision: number, bytes: number): void {
  open.bytes += bytes;
  if (revision > open.talliedTo) open.tallied += bytes;
}

/** Returns the lower bound of the index keys at or after `revision`. */
function startKeyAt(open: OpenExport, revision: number): Uint8Array {
  const key = new Uint8Array(open.head.length + KIND_AT);
  key.set(open.head, 0);
  setOrdered(key, open.head.length, revision);
  return key;
}
