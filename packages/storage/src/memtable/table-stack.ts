import { assert, compareBytes, EMPTY_BYTES, must } from '@flotilla/base';
import type { ScanOptions, SortedRecords, StateView } from '@flotilla/ports';
import type { KeyRange } from '../key-range.ts';
import { NO_ITEM } from './key-index.ts';
import { Memtable } from './memtable.ts';
import { comparePacked, PackedKey } from './packed-key.ts';
import type { RecordCache } from './record-cache.ts';
import { SortedBatch } from './sorted-batch.ts';
import { TableCursor } from './table-cursor.ts';
import { TombstoneRanges } from './tombstone-ranges.ts';

type Visit = Parameters<StateView['scan']>[2];

/** Visits a stored record. `head` is set if `read` would need the disk again. It is as `StateView.getHead` describes. */
export type VisitStored = (key: Uint8Array, read: () => Uint8Array, head?: Uint8Array) => boolean;

/** The length of a stored value, -1 if there is none, or undefined if that is not known. */
type StoredLength = (key: Uint8Array) => number | undefined;

/** The storage below the memtables. */
export interface Stored extends Pick<StateView, 'get'> {
  /** Scans lazily: a corrupt value throws only from `read`, so one that a memtable shadows is harmless. */
  walk(
    from: Uint8Array,
    to: Uint8Array | undefined,
    reverse: boolean,
    visit: VisitStored,
    isBulk?: boolean,
  ): void;
}

/**
 * The record cache and the memtables above the disk. Each memtable cycles through active, sealed (during its
 * flush) and spare, so that its key index is reused.
 */
export class TableStack {
  readonly #memtableBytes: number | undefined;
  #active: Memtable;
  /** The active memtable, then the sealed ones, newest first. */
  readonly #pending: Memtable[];
  readonly #cache: RecordCache;
  #spare: Memtable | undefined;
  readonly #key = new PackedKey();
  readonly #tombstones = new TombstoneRanges();
  readonly #storedLength: StoredLength | undefined;
  /** The key of the last `get` and the length that it found. A write usually follows the lookup of its key. */
  readonly #readKey = new PackedKey();
  #readLength: number | undefined;
  /** The arguments of the current write. */
  #writtenKey: Uint8Array = EMPTY_BYTES;
  #knownLength: number | undefined;

  constructor(cache: RecordCache, storedLength?: StoredLength, memtableBytes?: number) {
    this.#memtableBytes = memtableBytes;
    this.#active = new Memtable(memtableBytes);
    this.#pending = [this.#active];
    this.#cache = cache;
    this.#storedLength = storedLength;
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
    this.#readLength = undefined;
    const packed = this.#readKey.set(key);
    let value = this.#cache.get(packed);
    if (value === 'miss') {
      value = this.#find(key, packed, stored);
      this.#cache.offer(key, packed, value);
    }
    this.#readLength = value?.length ?? -1;
    return value;
  }

  /** Like `get`, but adds nothing to the cache, so `stored` may return an incomplete value. */
  getUncounted(key: Uint8Array, stored: Pick<Stored, 'get'>): Uint8Array | undefined {
    const packed = this.#key.set(key);
    const cached = this.#cache.peek(packed);
    return cached === 'miss' ? this.#find(key, packed, stored) : cached;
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
        const skipped = this.#walk(stored, low, high, reverse, visit, options);
        if (skipped === undefined) return;
        if (reverse) high = skipped.from;
        else low = skipped.to;
      } while (high === undefined || compareBytes(low, high) < 0);
    } finally {
      this.#tombstones.endRange();
    }
  }

  /**
   * Writes a value, or deletes the key if it is undefined. `knownLength` is that of its current value, if the caller
   * knows that it has one.
   */
  write(key: Uint8Array, value: Uint8Array | undefined, knownLength?: number): void {
    const packed = this.#key.set(key);
    this.#writtenKey = key;
    this.#knownLength = knownLength;
    this.#active.write(packed, value, this.#formerLength);
    this.#cache.written(packed, value);
    if (value !== undefined) this.#tombstones.exclude(key);
  }

  /** If the disk cannot tell, the key counts as having had a value like its new one. */
  readonly #formerLength = (newLength: number): number => {
    const packed = this.#key;
    const read = this.#readKey;
    const isRead = packed.hash === read.hash && comparePacked(packed.words, 0, read.words, 0) === 0;
    const known = (isRead ? this.#readLength : undefined) ?? this.#knownLength;
    if (known !== undefined) return known;
    const cached = this.#cache.peek(packed);
    const pending = cached === 'miss' ? this.#findPending(this.#writtenKey, packed) : cached;
    if (pending !== 'miss') return pending?.length ?? -1;
    return this.#storedLength?.(this.#writtenKey) ?? newLength;
  };

  /**
   * Adds records to an empty range. Returns false, without effect, if the active memtable has earlier deletions or batches
   * there, because it could not tell that these are older.
   */
  ingest(sorted: SortedRecords): boolean {
    if (this.#active.touches(sorted)) return false;
    this.#active.batches.add(new SortedBatch(sorted));
    this.#readLength = undefined;
    this.#cache.forgetAbsent();
    this.#tombstones.excludeRange(sorted);
    return true;
  }

  rollBack(range: KeyRange): void {
    this.#active.rollBack(range);
    this.dropCache();
    this.#tombstones.clear();
  }

  /** Returns a table with all that was committed since the last one. */
  seal(): Memtable {
    this.#readLength = undefined;
    const sealed = this.#active;
    this.#active = this.#spare ?? new Memtable(this.#memtableBytes);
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

  /** Clears the record cache. It must be called when the disk changes other than through the memtables. */
  dropCache(): void {
    this.#readLength = undefined;
    this.#cache.clear();
  }

  /** Scans until the range ends, the visitor stops, or it reaches a tombstone range, which it returns. */
  #walk(
    stored: Pick<Stored, 'walk'>,
    from: Uint8Array,
    to: Uint8Array | undefined,
    reverse: boolean,
    visit: Visit,
    options: ScanOptions | undefined,
  ): KeyRange | undefined {
    const pending = new TableCursor(this.#pending, from, to, reverse);
    let skipped: KeyRange | undefined;
    let shouldContinue = true;
    const visitRecord = (key: Uint8Array, value: Uint8Array, readWhole?: () => Uint8Array): void => {
      this.#tombstones.endRange();
      shouldContinue = visit(key, value, readWhole);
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
      (key, read, head) => {
        for (let order = -1; shouldContinue && order < 0;) {
          order = pending.compareTo(key);
          if (order <= 0) visitPending();
          else if (head !== undefined && options?.isLazy === true) visitRecord(key, head, read);
          else visitRecord(key, read());
        }
        return shouldContinue;
      },
      options?.isBulk,
    );
    while (shouldContinue && pending.key !== undefined) visitPending();
    return skipped;
  }

  #find(key: Uint8Array, packed: PackedKey, stored: Pick<Stored, 'get'>): Uint8Array | undefined {
    const pending = this.#findPending(key, packed);
    return pending === 'miss' ? stored.get(key) : pending;
  }

  #findPending(key: Uint8Array, packed: PackedKey): Uint8Array | undefined | 'miss' {
    for (const table of this.#pending) {
      const item = table.find(packed);
      if (item !== NO_ITEM) return table.value(item);
      const ingested = table.batches.get(key);
      if (ingested !== undefined) return ingested;
    }
    return 'miss';
  }
}
