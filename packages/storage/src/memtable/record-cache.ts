import { recordCacheLimits } from '../limits.ts';
import { BYTES_PER_KEY } from '../memory-budget.ts';
import { KeyIndex, NO_ITEM } from './key-index.ts';
import type { PackedKey } from './packed-key.ts';
import { ValueCells } from './value-cells.ts';

const Field = { cell: 0, length: 1 } as const;
const FIELD_COUNT = 2;
/** Special length: the key has no value. Its cell field holds the epoch in which that was so. */
const ABSENT = -1;
/** Special length: the value is not cached. */
const UNKNOWN = -2;
/** A full cache is cleared after this many misses per cached key. */
const MISSES_PER_KEY = 4;

/**
 * Caches the latest values of keys that were read (decision 44). It sees every write, so a hit needs no other
 * lookup.
 *
 * There is no per-key eviction. A full cache admits nothing and is cleared after enough misses. It thus
 * follows a changing working set, and if that is much larger than the cache, only one read in five pays for a
 * copy.
 */
export class RecordCache {
  readonly #keys = new KeyIndex(FIELD_COUNT);
  readonly #values = new ValueCells();
  readonly #bytesMax: number;
  #missesWhileFull = 0;
  #epoch = 0;

  constructor(bytesMax: number = recordCacheLimits.bytesMax) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#keys.bytes + this.#values.bytes;
  }

  /** The value, valid until the cache changes, or undefined if the key has none. A miss says nothing about the key. */
  get(key: PackedKey): Uint8Array | undefined | 'miss' {
    const keys = this.#keys;
    const item = keys.find(key);
    const length = item === NO_ITEM ? UNKNOWN : keys.field(item, Field.length);
    if (length === UNKNOWN) return 'miss';
    const cell = keys.field(item, Field.cell);
    if (length === ABSENT) return cell === this.#epoch ? undefined : 'miss';
    return this.#values.view(cell, length);
  }

  /** Offers the latest value (undefined if absent) of a key that `get` has just missed. */
  offer(key: PackedKey, value: Uint8Array | undefined): void {
    const keys = this.#keys;
    if (Math.max(keys.size * BYTES_PER_KEY, this.bytes) >= this.#bytesMax) {
      if (++this.#missesWhileFull >= MISSES_PER_KEY * keys.size) this.clear();
      return;
    }
    const item = keys.find(key);
    this.#fill(item === NO_ITEM ? keys.add(key) : item, value);
  }

  /** Records a put, or a delete if `value` is undefined. */
  written(key: PackedKey, value: Uint8Array | undefined): void {
    const keys = this.#keys;
    const item = keys.find(key);
    if (item === NO_ITEM) return;
    const length = keys.field(item, Field.length);
    if (length >= 0) this.#values.free(keys.field(item, Field.cell), length);
    // A value of the same length reuses the cell that was just freed.
    const hasCapacity = value === undefined || value.length === length || this.bytes < this.#bytesMax;
    if (hasCapacity) this.#fill(item, value);
    else keys.setField(item, Field.length, UNKNOWN);
  }

  /** Records that absent keys may have got values, without naming them. */
  forgetAbsent(): void {
    this.#epoch = (this.#epoch + 1) | 0;
  }

  clear(): void {
    this.#keys.clear();
    this.#values.clear();
    this.#missesWhileFull = 0;
  }

  #fill(item: number, value: Uint8Array | undefined): void {
    const isKept = value !== undefined && value.length <= recordCacheLimits.valueBytesMax;
    this.#keys.setField(item, Field.cell, isKept ? this.#values.add(value) : this.#epoch);
    const otherwise = value === undefined ? ABSENT : UNKNOWN;
    this.#keys.setField(item, Field.length, isKept ? value.length : otherwise);
  }
}
