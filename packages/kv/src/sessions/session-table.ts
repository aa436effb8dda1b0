import { assert, equalBytes, Scratch, u32At } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import type { ItemHandle } from '../items/item-handle.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { keyUnder } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';
import { rowDueAt, SessionRow } from './session-row.ts';

const DIRTY_ROWS_MAX = 4096;
/** An eviction keeps this share of the limit, so that the next new row does not cause another flush. */
const KEPT_SHARE = 7 / 8;

const rowScratch = new Scratch();

/**
 * A write-back cache of the decoded session rows of all shards. A dirty row is written once per flush.
 *
 * A flush evicts the rows that were cached first, if the cache is over its limit. Rows that collide in a slot evict
 * each other, so no choice of session IDs can slow down lookups.
 */
export class SessionTable {
  bytesMax: number;
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #writer: ItemWriter;
  readonly #rows: Map<number, SessionRow> = new Map();
  #bytes = 0;
  #dirty: SessionRow[] = [];
  /** Mirroring a row reads the store, which the flush at the end of a storage transaction must not do. */
  #hasRowToMirror = false;

  constructor(store: StateStore, hasher: Hasher, writer: ItemWriter, bytesMax: number) {
    this.#writer = writer;
    this.#store = store;
    this.#hasher = hasher;
    this.bytesMax = bytesMax;
  }

  /** The row of a session in a shard; undefined if there is none. `mix` is `mixSession(session)`. */
  find(shard: Shard, session: Uint8Array, mix: number): SessionRow | undefined {
    const slot = slotOf(shard, mix);
    const row = this.#rows.get(slot);
    if (row !== undefined && isRowOf(row, shard, session)) return row;
    const stored = this.#store.get(keyUnder(shard.rowHead, session));
    if (stored === undefined) return undefined;
    const read = new SessionRow(shard, session.slice());
    read.decode(stored);
    this.#insert(slot, read);
    return read;
  }

  create(shard: Shard, session: Uint8Array, mix: number): SessionRow {
    const row = new SessionRow(shard, session.slice());
    this.#insert(slotOf(shard, mix), row);
    shard.rowCount++;
    const dueAt = rowDueAt(session);
    if (dueAt < shard.nextDue) shard.nextDue = dueAt;
    return row;
  }

  /** Closes the row of a session. Without a row, nothing has executed that could be repeated. */
  close(shard: Shard, session: Uint8Array): void {
    const row = this.find(shard, session, mixSession(session));
    if (row === undefined || row.isClosed) return;
    shard.advanceRevision();
    row.close(shard.revision);
    this.touch(row);
  }

  #insert(slot: number, row: SessionRow): void {
    const other = this.#rows.get(slot);
    if (other !== undefined) {
      if (other.dirty) this.#write(other);
      this.#bytes -= other.countedBytes;
    }
    this.#rows.set(slot, row);
    this.#count(row);
  }

  #count(row: SessionRow): void {
    const bytes = row.memoryBytes;
    this.#bytes += bytes - row.countedBytes;
    row.countedBytes = bytes;
  }

  touch(row: SessionRow): void {
    if (row.dirty) return;
    row.dirty = true;
    row.shard.dirty = true;
    this.#dirty.push(row);
    if (row.shard.split !== undefined) this.#hasRowToMirror = true;
  }

  #write(row: SessionRow): void {
    const { shard, item } = row;
    assert(
      row.generation === shard.generation,
      () => `dirty session row belongs to stale generation ${row.generation}`,
    );
    // `create` has counted a new row, and the writer counts it again.
    if (!item.exists) shard.rowCount--;
    this.#writer.replace(shard, item, row.encode(this.#hasher, rowScratch));
    row.dirty = false;
    this.#count(row);
  }

  /** Whether the cache should be flushed before the current apply batch ends. */
  get isFull(): boolean {
    return this.#dirty.length >= DIRTY_ROWS_MAX || this.#bytes > this.bytesMax;
  }

  /** Flushes the rows if they cannot wait for the end of the apply batch. */
  endEntry(): void {
    if (this.#hasRowToMirror || this.isFull) this.flush();
    this.#hasRowToMirror = false;
  }

  flush(): void {
    const dirty = this.#dirty;
    for (const row of dirty) if (row.dirty) this.#write(row);
    if (dirty.length > 0) this.#dirty = [];
    if (this.#bytes <= this.bytesMax) return;
    for (const slot of this.#rows.keys()) {
      this.#evict(slot);
      if (this.#bytes <= KEPT_SHARE * this.bytesMax) return;
    }
  }

  #evict(slot: number): void {
    this.#bytes -= this.#rows.get(slot)?.countedBytes ?? 0;
    this.#rows.delete(slot);
  }

  /** Deletes a stored row from the store and the cache. No row may be dirty. */
  delete(shard: Shard, item: ItemHandle): void {
    this.#writer.replace(shard, item, undefined);
    this.#evict(slotOf(shard, mixSession(item.name)));
  }

  clear(): void {
    this.#rows.clear();
    this.#bytes = 0;
    this.#dirty = [];
  }
}

function isRowOf(row: SessionRow, shard: Shard, session: Uint8Array): boolean {
  return row.shard === shard && row.generation === shard.generation && equalBytes(row.session, session);
}

/** Hashes a session ID for slot selection. Computed once per entry. */
export function mixSession(session: Uint8Array): number {
  let mix = u32At(session, 0);
  for (let at = 4; at < 16; at += 4) mix = Math.imul(mix ^ (mix >>> 15), 0x2c1b3c6d) ^ u32At(session, at);
  mix = Math.imul(mix ^ (mix >>> 12), 0x297a2d39);
  return mix ^ (mix >>> 15);
}

function slotOf(shard: Shard, mix: number): number {
  return (Math.imul(shard.number + 1, 0x9e3779b1) ^ mix) & 0x3fff_ffff;
}
