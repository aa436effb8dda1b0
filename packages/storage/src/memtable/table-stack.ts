import { assert, compareBytes, must } from '@flotilla/base';
import type { SortedRecords, StateView } from '@flotilla/ports';
import type { KeyRange } from '../key-range.ts';
import { NO_ITEM } from './key-index.ts';
import { Memtable } from './memtable.ts';
import { PackedKey } from './packed-key.ts';
import { RecordCache } from './record-cache.ts';
import { SortedBatch } from './sorted-batch.ts';
import { TableCursor } from './table-cursor.ts';
import { TombstoneRanges } from './tombstone-ranges.ts';

type Visit = Parameters<StateView['scan']>[2];

/** The storage below the memtables. */
export interface Stored extends Pick<StateView, 'get'> {
  /** Scans lazily: a corrupt value throws only from `read`, so one that a memtable shadows is harmless. */
  walk(
    from: Uint8Array,
    to: Uint8Array | undefined,
    reverse: boolean,
    visit: (key: Uint8Array, read: () => Uint8Array) => boolean,
    isBulk?: boolean,
  ): void;
}

/**
 * The record cache and the memtables above the disk. Each memtable cycles through active, sealed (during its
 * flush) and spare, so that its large arrays are reused.
 */
export class TableStack {
  #active = new Memtable();
  /** The active memtable, then the sealed ones, newest first. */
  readonly #pending: Memtable[] = [this.#active];
  readonly #cache: RecordCache;
  #spare: Memtable | undefined;
  readonly #key = new PackedKey();
  readonly #tombstones = new TombstoneRanges();

  constructor(cacheBytes?: number) {
    this.#cache = new RecordCache(cacheBytes);
  }

  get active(): Omit<Memtable, 'write' | 'seal' | 'clear'> {
    return this.#active;
  }

  get sealedCount(): number {
    return this.#pending.length - 1;
  }

  /** Memory used by writes that are not durable. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const table of this.#pending) bytes += table.bytes + table.batches.bytes;
    return bytes;
  }

  /** Returns the latest value, valid until the next call. Falls back to `stored`. */
  get(key: Uint8Array, stored: Pick<Stored, 'get'>): Uint8Array | undefined {
    const packed = this.#key.set(key);
    const cached = this.#cache.get(packed);
    if (cached !== 'miss') return cached;
    const value = this.#find(key, packed, stored);
    this.#cache.offer(packed, value);
    return value;
  }

  /** Whether `get` would answer without the disk. */
  has(key: Uint8Array): boolean {
    const packed = this.#key.set(key);
    if (this.#cache.get(packed) !== 'miss') return true;
    return this.#pending.some(
      (table) => table.find(packed) !== NO_ITEM || table.batches.get(key) !== undefined,
    );
  }

  /** Like `get`, but bypasses the cache. */
  peek(key: Uint8Array, stored: Pick<Stored, 'get'>): Uint8Array | undefined {
    return this.#find(key, this.#key.set(key), stored);
  }

  /** Scans `stored` merged with the memtables. */
  scan(stored: Pick<Stored, 'walk'>, ...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    const reverse = options?.reverse === true;
    let [low, high] = [from, to];
    try {
      do {
        const skipped = this.#walk(stored, low, high, reverse, visit, options?.isBulk === true);
        if (skipped === undefined) return;
        if (reverse) high = skipped.from;
        else low = skipped.to;
      } while (high === undefined || compareBytes(low, high) < 0);
    } finally {
      this.#tombstones.endRange();
    }
  }

  /** Undefined deletes the key. */
  write(key: Uint8Array, value: Uint8Array | undefined): void {
    const packed = this.#key.set(key);
    this.#active.write(packed, value);
    this.#cache.written(packed, value);
    if (value !== undefined) this.#tombstones.exclude(key);
  }

  /**
   * Adds records to an empty range. Returns false, without effect, if the active memtable has earlier deletions or batches
   * there, because it could not tell that these are older.
   */
  ingest(sorted: SortedRecords): boolean {
    if (this.#active.touches(sorted)) return false;
    this.#active.batches.add(new SortedBatch(sorted));
    this.#cache.forgetAbsent();
    this.#tombstones.excludeRange(sorted);
    return true;
  }

  rollBack(range: KeyRange): void {
    this.#active.rollBack(range);
    this.#cache.clear();
    this.#tombstones.clear();
  }

  /** Returns a table with all that was committed since the last one. */
  seal(): Memtable {
    const sealed = this.#active;
    this.#active = this.#spare ?? new Memtable();
    this.#spare = undefined;
    sealed.seal(this.#active);
    this.#pending.unshift(this.#active);
    return sealed;
  }

  /** Called when the oldest sealed memtable is durable. */
  retire(): void {
    assert(this.sealedCount > 0, 'only a sealed table becomes durable');
    const retired = this.#pending.pop();
    retired?.batches.clear();
    // The memory budget covers two memtables.
    this.#spare = this.sealedCount === 0 ? retired : undefined;
    this.#spare?.clear();
    this.#tombstones.clear();
  }

  /** Must be called when the disk changes other than through the memtables. */
  dropCache(): void {
    this.#cache.clear();
  }

  /** Scans until the range ends, the visitor stops, or it reaches a tombstone range, which it returns. */
  #walk(
    stored: Pick<Stored, 'walk'>,
    from: Uint8Array,
    to: Uint8Array | undefined,
    reverse: boolean,
    visit: Visit,
    isBulk: boolean,
  ): KeyRange | undefined {
    const pending = new TableCursor(this.#pending, from, to, reverse);
    let skipped: KeyRange | undefined;
    let shouldContinue = true;
    const visitRecord = (key: Uint8Array, value: Uint8Array): void => {
      this.#tombstones.endRange();
      shouldContinue = visit(key, value);
    };
    const visitPending = (): void => {
      const key = must(pending.key, 'a key of the tables');
      const { value } = pending;
      if (value !== undefined) visitRecord(key, value);
      else skipped = this.#tombstones.pass(key);
      shouldContinue &&= skipped === undefined;
      pending.advance();
    };
    stored.walk(
      from,
      to,
      reverse,
      (key, read) => {
        for (let order = -1; shouldContinue && order < 0; ) {
          order = pending.compareTo(key);
          if (order <= 0) visitPending();
          else visitRecord(key, read());
        }
        return shouldContinue;
      },
      isBulk,
    );
    while (shouldContinue && pending.key !== undefined) visitPending();
    return skipped;
  }

  #find(key: Uint8Array, packed: PackedKey, stored: Pick<Stored, 'get'>): Uint8Array | undefined {
    for (const table of this.#pending) {
      const item = table.find(packed);
      if (item !== NO_ITEM) return table.value(item);
      const ingested = table.batches.get(key);
      if (ingested !== undefined) return ingested;
    }
    return stored.get(key);
  }
}
