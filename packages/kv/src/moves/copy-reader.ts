import { assert, EMPTY_BYTES, Writer } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import { limits, sealDelta, writeDeletedItem, writeItem, writePage } from '@flotilla/wire';
import { itemRevision } from '../items/item-codec.ts';
import { deletedKindOf } from '../items/item-kinds.ts';
import { scanItems } from '../items/item-scan.ts';
import { keyUnder } from '../records/keys.ts';
import { RECORD_OVERHEAD_BYTES_MAX } from '../records/record-format.ts';
import type { OpenExport, Shard } from '../shards/shard.ts';
import type { ChangeIndex, ListLimit } from './change-index.ts';

/**
 * Reads pages and deltas of an exported shard from the current state. No read view is held between pages, and
 * no log is replayed. Session rows must be flushed first.
 */

const ITEM_HEAD_BYTES = 7;
/** The target chooses the size of a page up to this, which takes a few milliseconds to read or apply. */
const PAGE_BYTES_MAX = 1_048_576;

/** All changes pending at the freeze go into one delta, because writers are blocked until it is applied. */
const FINAL_DELTA_LIMIT: ListLimit = { bytesMax: limits.freezeBytes, excludesLargest: true };

export interface Changes {
  readonly to: number;
  /** Encoded with its checksum; empty if nothing changed. */
  readonly delta: Uint8Array;
}

export class CopyReader {
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #index: ChangeIndex;
  readonly #pageBytes: number;
  readonly #deltaBytes: number;

  constructor(store: StateStore, hasher: Hasher, index: ChangeIndex, pieceBytes: number | undefined) {
    this.#pageBytes = pieceBytes ?? PAGE_BYTES_MAX;
    this.#deltaBytes = pieceBytes ?? limits.importPieceBytes;
    this.#store = store;
    this.#hasher = hasher;
    this.#index = index;
  }

  /**
   * Returns the checksummed page that starts at `cursor`. Any cursor is a valid position, even one never
   * issued.
   */
  page(
    shard: Shard,
    moveId: number,
    { cursor, bytesMax }: { readonly cursor: Uint8Array; readonly bytesMax: number },
  ): Uint8Array {
    const pageBytesMax = Math.min(bytesMax, this.#pageBytes);
    const head = { moveId, shard: shard.number, cursor, view: shard.revision };
    const write = (items: Writer): { readonly next: Uint8Array; readonly isLast: boolean } => {
      const begin = items.length;
      const next = scanItems(this.#store, shard, cursor, (kind, name, stored) => {
        const used = items.length - begin;
        if (used > 0 && used + ITEM_HEAD_BYTES + name.length + stored.length > pageBytesMax) return false;
        writeItem(items, kind, name, stored);
        return true;
      });
      return { next: next ?? EMPTY_BYTES, isLast: next === undefined };
    };
    const shardBytes = shard.recordBytes + shard.recordCount * (ITEM_HEAD_BYTES + RECORD_OVERHEAD_BYTES_MAX);
    return writePage(head, Math.min(pageBytesMax, shardBytes), write, this.#hasher);
  }

  /** Returns the next chunk of changes after revision `from`. */
  changes(shard: Shard, open: OpenExport, from: number, bytesMax: number): Changes {
    const limit = { bytesMax: Math.min(bytesMax, this.#deltaBytes), excludesLargest: false };
    return this.#changes(shard, open, from, limit);
  }

  /** Like `changes`, but sized to hold everything that may be pending at a freeze. */
  lastChanges(shard: Shard, open: OpenExport, from: number): Changes {
    return this.#changes(shard, open, from, FINAL_DELTA_LIMIT);
  }

  /**
   * Reads the current state of each changed item. Only the last index entry for a name counts, so entries are
   * visited in reverse order. An item newer than its entry is skipped, because it has a later entry.
   */
  #changes(shard: Shard, open: OpenExport, from: number, limit: ListLimit): Changes {
    if (from === shard.revision) return { to: from, delta: EMPTY_BYTES };
    const { changes, to = shard.revision } = this.#index.list(open, from, limit);
    const items = new Writer();
    const deleted = new Set<string>();
    for (let at = changes.length - 1; at >= 0; at--) {
      const { revision, kind, name } = changes[at] as (typeof changes)[number];
      const stored = this.#store.get(keyUnder(shard.headOf(kind), name));
      if (stored === undefined) {
        const known = `${kind} ${name.toHex()}`;
        if (deleted.has(known)) continue;
        deleted.add(known);
        writeDeletedItem(items, deletedKindOf(kind), name, revision);
        continue;
      }
      const present = itemRevision(kind, stored);
      assert(
        present >= revision,
        () => `item revision ${present} is below its change index entry ${revision}`,
      );
      if (present !== revision) continue;
      writeItem(items, kind, name, stored);
    }
    const head = { moveId: open.moveId, shard: shard.number, from, to };
    return { to, delta: sealDelta({ ...head, items: items.take() }, this.#hasher) };
  }
}
