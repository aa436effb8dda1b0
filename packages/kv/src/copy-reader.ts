import { assert, EMPTY_BYTES, hexEncode, Writer } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import { ItemKind, limits, sealDelta, writeGoneItem, writeItem, writePage } from '@flotilla/wire';
import type { ChangeIndex, Cut } from './change-index.ts';
import { cursorAt } from './cursor.ts';
import { headEnd, keyUnder } from './keys.ts';
import { recordVersion } from './record-table.ts';
import { storedRowRevision } from './session-row.ts';
import type { OpenExport, Shard } from './shard.ts';

/**
 * Reads pages and deltas of an exported shard from the current state. No read view is held between pages, and
 * no log is replayed. Session rows must be flushed first.
 */

const ITEM_HEAD_BYTES = 7;

/** All changes pending at the freeze go into one delta, because writers are blocked until it is applied. */
const LAST_PIECE: Cut = { bytesMax: limits.freezeBytes, leavesLargest: true };

export interface Changes {
  readonly to: number;
  /** Encoded with its checksum; empty if nothing changed. */
  readonly delta: Uint8Array;
}

export class CopyReader {
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #index: ChangeIndex;
  readonly #pieceBytes: number;

  constructor(store: StateStore, hasher: Hasher, index: ChangeIndex, pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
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
    const pageBytesMax = Math.min(bytesMax, this.#pieceBytes);
    const head = { moveId, shard: shard.number, cursor, view: shard.revision };
    const kind = cursor[0] ?? ItemKind.record;
    const name = cursor.subarray(1);
    const write = (items: Writer): { readonly next: Uint8Array; readonly isLast: boolean } => {
      const room = { begin: items.length, end: items.length + pageBytesMax };
      let next: Uint8Array | undefined;
      if (kind <= ItemKind.record) {
        const from = kind === ItemKind.record ? name : EMPTY_BYTES;
        next = this.#fill(items, room, shard.recordHead, ItemKind.record, from);
      }
      if (next === undefined && kind <= ItemKind.row) {
        const from = kind === ItemKind.row ? name : EMPTY_BYTES;
        next = this.#fill(items, room, shard.rowHead, ItemKind.row, from);
      }
      return { next: next ?? EMPTY_BYTES, isLast: next === undefined };
    };
    return writePage(head, pageBytesMax, write, this.#hasher);
  }

  /** Appends items starting at `name`. Returns the cursor of the first item that does not fit, if any. */
  #fill(
    items: Writer,
    room: { readonly begin: number; readonly end: number },
    head: Uint8Array,
    kind: typeof ItemKind.record | typeof ItemKind.row,
    name: Uint8Array,
  ): Uint8Array | undefined {
    let next: Uint8Array | undefined;
    this.#store.scan(keyUnder(head, name), headEnd(head), (key, stored) => {
      const itemBytes = ITEM_HEAD_BYTES + key.length - head.length + stored.length;
      const name = key.subarray(head.length);
      if (items.length > room.begin && items.length + itemBytes > room.end) {
        next = cursorAt(kind, name);
        return false;
      }
      writeItem(items, kind, name, stored);
      return true;
    });
    return next;
  }

  /** Returns the next chunk of changes after revision `from`. */
  changes(shard: Shard, open: OpenExport, from: number, bytesMax: number): Changes {
    const cut = { bytesMax: Math.min(bytesMax, this.#pieceBytes), leavesLargest: false };
    return this.#changes(shard, open, from, cut);
  }

  /** Like `changes`, but sized to hold everything that may be pending at a freeze. */
  lastChanges(shard: Shard, open: OpenExport, from: number): Changes {
    return this.#changes(shard, open, from, LAST_PIECE);
  }

  /**
   * Reads the current state of each changed item. Only the last index entry for a name counts, so entries are
   * visited in reverse order. An item newer than its entry is skipped, because it has a later entry.
   */
  #changes(shard: Shard, open: OpenExport, from: number, cut: Cut): Changes {
    if (from === shard.revision) return { to: from, delta: EMPTY_BYTES };
    const { changes, to = shard.revision } = this.#index.list(open, from, cut);
    const items = new Writer();
    const gone = new Set<string>();
    for (let at = changes.length - 1; at >= 0; at--) {
      const { revision, kind, name } = changes[at] as (typeof changes)[number];
      const isRecord = kind === ItemKind.record;
      const stored = this.#store.get(keyUnder(isRecord ? shard.recordHead : shard.rowHead, name));
      if (stored === undefined) {
        const known = `${kind} ${hexEncode(name)}`;
        if (gone.has(known)) continue;
        gone.add(known);
        writeGoneItem(items, isRecord ? ItemKind.recordGone : ItemKind.rowGone, name, revision);
        continue;
      }
      const present = isRecord ? recordVersion(stored) : storedRowRevision(stored);
      assert(
        present >= revision,
        () => `item revision ${present} is below its change index entry ${revision}`,
      );
      if (present !== revision) continue;
      writeItem(items, isRecord ? ItemKind.record : ItemKind.row, name, stored);
    }
    const head = { moveId: open.moveId, shard: shard.number, from, to };
    return { to, delta: sealDelta({ ...head, items: items.take() }, this.#hasher) };
  }
}
